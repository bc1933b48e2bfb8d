// Runs the etcd server. The Go module proxy serves etcd as a library, so this
// file replaces the main package of etcd's repository.
package main

import (
	"os"

	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() {
	etcdmain.Main(os.Args)
}
