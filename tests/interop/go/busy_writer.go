// The Go client of busy_writers.py, which describes the arguments, the
// commands and the requests. go-zookeeper has only blocking calls, so a
// connection with depth N is shared by N goroutines with separate streams.
package main

import (
	"bufio"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"
)

type connection struct {
	name   string
	client *zk.Conn
	depth  int
}

func open(argument string) connection {
	fields := strings.Split(argument, ",")
	depth, err := strconv.Atoi(fields[2])
	if err != nil {
		log.Fatal(err)
	}
	client, _, err := zk.Connect(fields[1:2], 40*time.Second,
		zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		log.Fatal(err)
	}
	return connection{fields[0], client, depth}
}

func (c connection) waitUntilConnected() {
	for {
		if _, _, err := c.client.Exists("/"); err == nil {
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func (c connection) request(root, stream string, number int) (string, error) {
	parent, contended := root+"/"+stream, root+"/contended"
	switch number % 20 {
	case 9:
		next := fmt.Sprintf("%s/%d-%010d", parent, number+1, number/20*15+9)
		if os.Getenv("READS") != "" {
			_, _, err := c.client.Get(next)
			return "-", err
		}
		return "-", c.client.Delete(next, -1)
	case 11:
		return c.client.Create(contended, nil, 0, zk.WorldACL(zk.PermAll))
	case 14:
		_, err := c.client.Set(contended, nil, 0)
		return "-", err
	case 17:
		return "-", c.client.Delete(contended, -1)
	case 19:
		return c.client.Sync(parent)
	default:
		return c.client.Create(fmt.Sprintf("%s/%d-", parent, number), nil,
			zk.FlagSequence, zk.WorldACL(zk.PermAll))
	}
}

func (c connection) writeUntilStopped(root, stream string, stop *atomic.Bool) {
	for number := 0; !stop.Load(); number++ {
		path, err := c.request(root, stream, number)
		switch err {
		case nil:
			fmt.Println(stream, number, 0, path)
		case zk.ErrNoNode:
			fmt.Println(stream, number, -101, "-")
		case zk.ErrBadVersion:
			fmt.Println(stream, number, -103, "-")
		case zk.ErrNodeExists:
			fmt.Println(stream, number, -110, "-")
		default:
			// The library reports a lost connection with several errors.
			fmt.Println(stream, number, -4, err)
			return
		}
	}
}

func main() {
	var connections []connection
	for _, argument := range os.Args[1:] {
		connections = append(connections, open(argument))
	}
	input := bufio.NewScanner(os.Stdin)
	for {
		for _, c := range connections {
			c.waitUntilConnected()
		}
		fmt.Println("idle")
		if !input.Scan() {
			return
		}
		var stop atomic.Bool
		var running sync.WaitGroup
		for _, c := range connections {
			for i := 0; i < c.depth; i++ {
				running.Add(1)
				go func(c connection, root, stream string) {
					defer running.Done()
					c.writeUntilStopped(root, stream, &stop)
				}(c, input.Text(), fmt.Sprintf("%s.%d", c.name, i))
			}
		}
		input.Scan()
		stop.Store(true)
		running.Wait()
	}
}
