// This program checks the registers of a chaos run with Porcupine. It reads the
// history files (see history.py), and prints a line of JSON for each register.
//
// A register is a znode that is created once and then only read and written.
// Its writes, its rejected writes and the reads that follow a sync must be
// linearizable. Other reads may be stale, and are ignored.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"io"
	"log"
	"math"
	"os"
	"regexp"
	"sort"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	ok             = 0
	connectionLoss = -4
	timedOut       = -7
	noNode         = -101
	badVersion     = -103
	nodeExists     = -110

	anyVersion = -1 // the expected version of an unconditional write
	absent     = -1 // the version of a znode that does not exist
)

var registerPath = regexp.MustCompile(`^/c/(reg|count|guard|watch|pipe)/`)

type request struct {
	op        string
	call, ret int64
	value     string // the value that was written or read
	expected  int
	status    int
	version   int // the version in a successful reply
}

func (r *request) unanswered() bool {
	return r.status == connectionLoss || r.status == timedOut
}

type register struct {
	version int
	value   string
}

// apply is the sequential specification. It returns the status of a request and
// the register after that request.
func apply(before register, r *request) (int, register) {
	switch {
	case r.op == "create2" && before.version != absent:
		return nodeExists, before
	case r.op != "create2" && before.version == absent:
		return noNode, before
	case r.op == "getData":
		return ok, before
	case r.expected != anyVersion && r.expected != before.version:
		return badVersion, before
	}
	return ok, register{before.version + 1, r.value}
}

// hints keep the search from trying every subset of the unanswered writes.
// They only exclude orders, so they cannot make a wrong history pass.
type hints struct {
	// A successful request that reported each version, preferably the write.
	witness map[int]*request
	// Unanswered, unconditional writes whose values nobody has read are
	// interchangeable, so they take effect in the order of their calls.
	rank map[*request]int
}

func makeHints(requests []*request) hints {
	h := hints{map[int]*request{}, map[*request]int{}}
	read := map[string]bool{}
	for _, r := range requests {
		if r.status == ok && r.op == "getData" {
			read[r.value] = true
		}
		if r.status == ok && (r.op != "getData" || h.witness[r.version] == nil) {
			h.witness[r.version] = r
		}
	}
	rank := 0
	for _, r := range requests {
		if r.unanswered() && r.op == "setData" && r.expected == anyVersion && !read[r.value] {
			h.rank[r] = rank
			rank++
		}
	}
	return h
}

type state struct {
	register
	nextRank int
	ended    bool
}

// step reports whether a request can be next. An unanswered write can take
// effect at any time after its call. If it never does, it follows "end".
func (h hints) step(current, input, _ any) (bool, any) {
	s, r := current.(state), input.(*request)
	if s.ended || r.op == "end" {
		return r.op == "end" || r.unanswered(), state{ended: true}
	}
	var status int
	status, s.register = apply(s.register, r)
	if !r.unanswered() {
		return status == r.status && (status != ok || s.register == register{r.version, r.value}), s
	}
	if w := h.witness[s.version]; w != nil && (w.op != "getData" || w.value != r.value) {
		return false, s
	}
	if rank, ranked := h.rank[r]; ranked {
		if rank != s.nextRank {
			return false, s
		}
		s.nextRank++
	}
	return status == ok, s
}

func check(requests []*request, timeout time.Duration) porcupine.CheckResult {
	const end = math.MaxInt64
	sort.SliceStable(requests, func(i, j int) bool { return requests[i].call < requests[j].call })
	history := []porcupine.Operation{{Input: &request{op: "end"}, Call: end, Return: end}}
	for _, r := range requests {
		operation := porcupine.Operation{Input: r, Call: r.call, Return: r.ret}
		if r.unanswered() {
			operation.Return = end
		}
		history = append(history, operation)
	}
	return porcupine.CheckOperationsTimeout(porcupine.Model{
		Init: func() any { return state{version: absent} },
		Step: makeHints(requests).step,
	}, history, timeout)
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// unpack stores the first elements of a JSON array. It skips null elements.
func unpack(array []byte, targets ...any) {
	if array != nil {
		must(json.Unmarshal(array, &targets))
	}
}

// parse returns the path and the request of a row, or nil to ignore the row.
func parse(row []byte) (string, *request) {
	var path string
	var args, result json.RawMessage
	r := &request{expected: anyVersion, status: connectionLoss}
	unpack(row, &r.call, &r.ret, nil, nil, nil, &r.op, &path, &args, &r.status, &result)
	switch r.status {
	case ok, connectionLoss, timedOut, noNode, badVersion, nodeExists:
	default:
		// Other errors, such as an expired session, must have no effect.
		return path, nil
	}
	if !registerPath.MatchString(path) {
		return path, nil
	}
	switch r.op {
	case "create2":
		unpack(args, &r.value)
	case "setData":
		unpack(args, &r.value, &r.expected)
		unpack(result, &r.version)
	case "getData":
		var first, second string
		unpack(args, &first, &second)
		if r.unanswered() || first != "synced" && second != "synced" {
			return path, nil
		}
		unpack(result, &r.value, &r.version)
	default:
		return path, nil
	}
	return path, r
}

func readHistory(name string, registers map[string][]*request) {
	file, err := os.Open(name)
	must(err)
	defer file.Close()
	for reader := bufio.NewReader(file); ; {
		row, err := reader.ReadBytes('\n')
		if err == io.EOF {
			return
		}
		must(err)
		if row[0] != '[' {
			continue
		}
		if path, r := parse(row); r != nil {
			registers[path] = append(registers[path], r)
		}
	}
}

func main() {
	timeout := flag.Duration("timeout", time.Minute, "the time limit for each register")
	flag.Parse()
	registers := map[string][]*request{}
	for _, name := range flag.Args() {
		readHistory(name, registers)
	}
	for path, requests := range registers {
		must(json.NewEncoder(os.Stdout).Encode([]any{path, len(requests), check(requests, *timeout)}))
	}
}
