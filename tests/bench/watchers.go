// Runs many sessions that all follow the value of one key. watchers.py starts
// this program. Each line of standard input names a value, and the reply is a
// line of JSON that reports how many sessions have that value.
//
// A ZooKeeper session has a connection to itself, and reads the znode with a new
// watch after each notification and each reconnection. An etcd session is a
// lease and a watch, and shares a connection with other sessions.
package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"log"
	"math/rand"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	key     = "/watched"
	timeout = 30 * time.Second
	// Apache's Java client waits for a random time below this limit.
	reconnectDelay        = time.Second
	sessionsPerEtcdClient = 100
	opGetData, opPing     = 4, 11
	xidEvent, xidPing     = -1, -2
	xidRead               = 1
	ipBindAddressNoPort   = 24
)

var (
	servers = flag.String("s", "", "comma-separated HOST:PORT addresses")
	count   = flag.Int("c", 1, "number of sessions")
	source  = flag.String("source", "127.0.0.1", "local IP address")
	isEtcd  = flag.Bool("etcd", false, "use etcd's protocol")

	opening               = make(chan bool, 50) // Limits the initial handshakes.
	disconnected, expired atomic.Int64
	errExpired            = errors.New("the session has expired")

	mutex  sync.Mutex
	counts = map[string]int{} // The number of sessions that have seen a value.
)

type session struct {
	value       string
	credentials [8 + 4 + 16]byte // The session ID and the password.
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func (s *session) observe(value string) {
	if s.value == "" {
		<-opening
	}
	// The values increase, but a lagging server can return an older value.
	if value > s.value {
		s.value = value
		mutex.Lock()
		counts[value]++
		mutex.Unlock()
	}
}

// frame encodes integers and the bytes that follow them.
func frame(tail string, fields ...int) []byte {
	bytes := binary.BigEndian.AppendUint32(nil, uint32(4*len(fields)+len(tail)))
	for _, field := range fields {
		bytes = binary.BigEndian.AppendUint32(bytes, uint32(field))
	}
	return append(bytes, tail...)
}

func integer(bytes []byte) int {
	return int(int32(binary.BigEndian.Uint32(bytes)))
}

func readFrame(conn net.Conn, reader io.Reader) ([]byte, error) {
	var size [4]byte
	conn.SetReadDeadline(time.Now().Add(timeout * 2 / 3))
	if _, err := io.ReadFull(reader, size[:]); err != nil {
		return nil, err
	}
	body := make([]byte, integer(size[:]))
	_, err := io.ReadFull(reader, body)
	return body, err
}

// ping starts at a random time, because real clients are not synchronized.
func ping(conn net.Conn, delay time.Duration) {
	time.AfterFunc(delay, func() {
		if _, err := conn.Write(frame("", xidPing, opPing)); err == nil {
			ping(conn, timeout/3)
		}
	})
}

// serve returns when the connection fails. A read detects any failed write.
func (s *session) serve(conn net.Conn) error {
	defer conn.Close()
	reader := bufio.NewReaderSize(conn, 256)
	conn.Write(frame(string(s.credentials[:]), 0, 0, 0, int(timeout.Milliseconds())))
	body, err := readFrame(conn, reader)
	if err != nil {
		return err
	}
	if integer(body[4:]) <= 0 {
		return errExpired
	}
	copy(s.credentials[:], body[8:])
	defer disconnected.Add(1)
	ping(conn, time.Duration(rand.Int63n(int64(timeout/3))))
	read := frame(key+"\x01", xidRead, opGetData, len(key))
	conn.Write(read)
	for {
		if body, err = readFrame(conn, reader); err != nil {
			return err
		}
		switch {
		case integer(body[12:]) != 0:
			return errors.New("the server has returned an error")
		case integer(body) == xidEvent:
			conn.Write(read)
		case integer(body) == xidRead:
			s.observe(string(body[20 : 20+integer(body[16:])]))
		}
	}
}

func (s *session) runZooKeeper(addresses []string, server int) {
	// Choose the port in connect(), so that it can be reused for each server.
	dialer := net.Dialer{
		Timeout: timeout / 3, KeepAlive: -1,
		LocalAddr: &net.TCPAddr{IP: net.ParseIP(*source)},
		Control: func(_, _ string, raw syscall.RawConn) error {
			return raw.Control(func(fd uintptr) {
				syscall.SetsockoptInt(int(fd), syscall.SOL_IP, ipBindAddressNoPort, 1)
			})
		}}
	none := [len(s.credentials)]byte{11: 16}
	s.credentials = none
	for ; ; server += 1 + rand.Intn(len(addresses)-1) {
		conn, err := dialer.Dial("tcp", addresses[server%len(addresses)])
		if err != nil {
			time.Sleep(reconnectDelay / 10)
			continue
		}
		if s.serve(conn) == errExpired {
			expired.Add(1)
			s.credentials = none
		}
		time.Sleep(time.Duration(rand.Int63n(int64(reconnectDelay))))
	}
}

func (s *session) runEtcd(client *clientv3.Client) {
	ctx := context.Background()
	lease, err := client.Grant(ctx, int64(timeout.Seconds()))
	must(err)
	renewals, err := client.KeepAlive(ctx, lease.ID)
	must(err)
	changes := client.Watch(ctx, key)
	current, err := client.Get(ctx, key)
	must(err)
	s.observe(string(current.Kvs[0].Value))
	for {
		select {
		case _, alive := <-renewals:
			if !alive {
				expired.Add(1)
				renewals = nil
			}
		case change, open := <-changes:
			if !open {
				log.Fatal("etcd has canceled a watch")
			}
			for _, event := range change.Events {
				s.observe(string(event.Kv.Value))
			}
		}
	}
}

func openSessions(addresses []string) {
	var client *clientv3.Client
	for i := 0; i < *count; i++ {
		opening <- true
		if !*isEtcd {
			go new(session).runZooKeeper(addresses, i)
			continue
		}
		if i%sessionsPerEtcdClient == 0 {
			var err error
			client, err = clientv3.New(clientv3.Config{
				Endpoints: addresses, DialTimeout: timeout})
			must(err)
		}
		go new(session).runEtcd(client)
	}
}

func main() {
	flag.Parse()
	go openSessions(strings.Split(*servers, ","))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		mutex.Lock()
		updated := counts[lines.Text()]
		mutex.Unlock()
		must(json.NewEncoder(os.Stdout).Encode(map[string]any{
			"updated":      updated,
			"disconnected": disconnected.Load(),
			"expired":      expired.Load()}))
	}
}
