// Holds the lock PATH with go-zookeeper. For tests/bench/guard.py: see holders.py.
package main

import (
	"bytes"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"
)

var taken [][]byte

func main() {
	servers := strings.Split(os.Getenv("CORRAL_SERVERS"), ",")
	conn, _, err := zk.Connect(servers, 30*time.Second, zk.WithLogInfo(false))
	if err == nil {
		err = zk.NewLock(conn, os.Args[1], zk.WorldACL(zk.PermAll)).Lock()
	}
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("held")
	if _, err := os.Stdin.Read(make([]byte, 1)); err != nil {
		return
	}
	for {
		taken = append(taken, bytes.Repeat([]byte{1}, 1<<20))
	}
}
