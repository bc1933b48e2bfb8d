// Sends the writes of availability.py with etcd's Go client. That module
// describes the arguments and the output.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/sys/unix"
)

// These are the defaults of etcdctl. Without the keepalive, which the library
// disables by default, a client would never stop using a frozen server.
const (
	requestTimeout   = 5 * time.Second
	keepAliveTime    = 2 * time.Second
	keepAliveTimeout = 6 * time.Second
)

var value = strings.Repeat("x", 100)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func number(text string) int {
	result, err := strconv.Atoi(text)
	must(err)
	return result
}

func nowNs() int64 {
	var now unix.Timespec
	must(unix.ClockGettime(unix.CLOCK_MONOTONIC, &now))
	return now.Nano()
}

func write(client *clientv3.Client, index int) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	start, result := nowNs(), "ok"
	if _, err := client.Put(ctx, os.Args[2]+strconv.Itoa(index), value); err != nil {
		result = err.Error()
	}
	fmt.Printf("%d %d %d %s\n", index, start, nowNs(), result)
}

func main() {
	if len(os.Args) != 5 {
		log.Fatal("usage: etcd_writer SERVERS PREFIX CLIENTS RATE")
	}
	clients := make([]*clientv3.Client, number(os.Args[3]))
	for i := range clients {
		client, err := clientv3.New(clientv3.Config{
			Endpoints:            strings.Split(os.Args[1], ","),
			DialKeepAliveTime:    keepAliveTime,
			DialKeepAliveTimeout: keepAliveTimeout,
			Logger:               zap.NewNop()})
		must(err)
		clients[i] = client
	}
	var stopped atomic.Bool
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stopped.Store(true)
	}()
	var outstanding sync.WaitGroup
	interval := time.Second / time.Duration(number(os.Args[4]))
	due := time.Now()
	for i := 0; !stopped.Load(); i = (i + 1) % len(clients) {
		due = due.Add(interval)
		time.Sleep(time.Until(due))
		outstanding.Go(func() { write(clients[i], i) })
	}
	outstanding.Wait()
}
