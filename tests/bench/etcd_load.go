// Generates load on etcd with etcd's Go client. The program accepts the options
// of corral-bench that the benchmarks use, and prints the same JSON fields.
//
// The workloads are get, set, mixed and populate. Reads are serializable: as in
// ZooKeeper and Corral, a server answers them without contacting the leader.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"os"
	"runtime"
	"runtime/debug"
	"sort"
	"strings"
	"sync"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	readsPercent = 90
	txnPutsMax   = 100
	txnBytesMax  = 1000000
)

var (
	servers     = flag.String("s", "", "comma-separated HOST:PORT addresses")
	connections = flag.Int("c", 10, "number of connections")
	depth       = flag.Int("d", 1, "outstanding requests per connection")
	keys        = flag.Int("k", 1000, "number of keys")
	valueSize   = flag.Int("b", 100, "size of each value")
	root        = flag.String("path", "/corral-bench", "prefix of the keys")
	rate        = flag.Float64("r", 0, "requests per second, or 0 for no limit")
	seconds     = flag.Float64("t", 5, "duration")
	_           = flag.Bool("filled", false, "ignored; run populate first")

	value string

	mutex     sync.Mutex
	latencies []time.Duration
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func key(number int) string {
	return fmt.Sprintf("%s/d%03d/k%07d", *root, number/10000, number)
}

func record(since time.Time) {
	latency := time.Since(since)
	mutex.Lock()
	latencies = append(latencies, latency)
	mutex.Unlock()
}

// connect opens each connection to one server, in round-robin order.
func connect() []*clientv3.Client {
	addresses := strings.Split(*servers, ",")
	clients := make([]*clientv3.Client, *connections)
	for i := range clients {
		client, err := clientv3.New(clientv3.Config{
			Endpoints: []string{addresses[i%len(addresses)]}})
		must(err)
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		_, err = client.Get(ctx, "/", clientv3.WithSerializable())
		cancel()
		must(err)
		clients[i] = client
	}
	return clients
}

func request(client *clientv3.Client, workload string, since time.Time) {
	var err error
	name := key(rand.Intn(*keys))
	if workload == "get" || workload == "mixed" && rand.Intn(100) < readsPercent {
		_, err = client.Get(context.Background(), name, clientv3.WithSerializable())
	} else {
		_, err = client.Put(context.Background(), name, value)
	}
	must(err)
	record(since)
}

func populate(clients []*clientv3.Client, running *sync.WaitGroup) {
	putsPerTxn := min(txnPutsMax, txnBytesMax/len(value))
	for i, client := range clients {
		running.Add(1)
		go func(first int, client *clientv3.Client) {
			defer running.Done()
			for ; first < *keys; first += len(clients) * putsPerTxn {
				var puts []clientv3.Op
				for n := first; n < first+putsPerTxn && n < *keys; n++ {
					puts = append(puts, clientv3.OpPut(key(n), value))
				}
				began := time.Now()
				_, err := client.Txn(context.Background()).Then(puts...).Commit()
				must(err)
				record(began)
			}
		}(i*putsPerTxn, client)
	}
}

// saturate keeps a fixed number of requests outstanding on each connection.
func saturate(clients []*clientv3.Client, workload string, running *sync.WaitGroup) {
	end := time.Now().Add(time.Duration(*seconds * float64(time.Second)))
	for i := 0; i < len(clients)**depth; i++ {
		running.Add(1)
		go func(client *clientv3.Client) {
			defer running.Done()
			for now := time.Now(); now.Before(end); now = time.Now() {
				request(client, workload, now)
			}
		}(clients[i%len(clients)])
	}
}

// pace sends requests on a fixed schedule, and counts each latency from the time
// at which the request was due. It sleeps with a system call, because Go's
// timers can be a millisecond late.
func pace(clients []*clientv3.Client, workload string, running *sync.WaitGroup) {
	runtime.LockOSThread()
	syscall.Syscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, 1, 0)
	start := time.Now()
	for i := 0; i < int(*rate**seconds); i++ {
		due := start.Add(time.Duration(float64(i) / *rate * float64(time.Second)))
		for wait := time.Until(due); wait > 0; wait = time.Until(due) {
			span := syscall.NsecToTimespec(wait.Nanoseconds())
			syscall.Nanosleep(&span, nil)
		}
		running.Add(1)
		go func(client *clientv3.Client) {
			defer running.Done()
			request(client, workload, due)
		}(clients[i%len(clients)])
	}
}

func report(workload string, elapsed time.Duration) {
	if len(latencies) == 0 {
		log.Fatal("no request was completed")
	}
	sort.Slice(latencies, func(i, j int) bool { return latencies[i] < latencies[j] })
	operations := len(latencies)
	if workload == "populate" {
		operations = *keys
	}
	must(json.NewEncoder(os.Stdout).Encode(map[string]any{
		"operations": operations,
		"errors":     0,
		"per_second": float64(operations) / elapsed.Seconds(),
		"latency_us": map[string]int64{
			"p50":  latencies[len(latencies)/2].Microseconds(),
			"p90":  latencies[len(latencies)*9/10].Microseconds(),
			"p99":  latencies[len(latencies)*99/100].Microseconds(),
			"p999": latencies[len(latencies)*999/1000].Microseconds(),
			"max":  latencies[len(latencies)-1].Microseconds()}}))
}

func main() {
	flag.Parse()
	workload := flag.Arg(0)
	switch workload {
	case "get", "set", "mixed", "populate":
	default:
		log.Fatalf("unknown workload %q", workload)
	}
	// Collect garbage rarely, to leave more CPU time to the servers.
	debug.SetGCPercent(800)
	data := make([]byte, *valueSize)
	rand.New(rand.NewSource(1)).Read(data)
	value = string(data)

	clients := connect()
	var running sync.WaitGroup
	start := time.Now()
	switch {
	case workload == "populate":
		populate(clients, &running)
	case *rate > 0:
		pace(clients, workload, &running)
	default:
		saturate(clients, workload, &running)
	}
	running.Wait()
	report(workload, time.Since(start))
}
