// Cost prints the CPU time that a get takes this library and go-redis, which take turns. It needs
// the nodes of PARLEY_ENDPOINTS to have the Redis port 7403.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
	parley "parley.example/parley.git/api/go"
)

const rounds, callers, getsEach, valueBytes = 5, 32, 1000, 100

func main() {
	ctx := context.Background()
	var nodes []*redis.Client
	for endpoint := range strings.SplitSeq(os.Getenv("PARLEY_ENDPOINTS"), ",") {
		host, _, _ := strings.Cut(endpoint, ":")
		if host == "" {
			log.Fatal("set PARLEY_ENDPOINTS")
		}
		nodes = append(nodes, redis.NewClient(&redis.Options{Addr: net.JoinHostPort(host, "7403"), PoolSize: callers}))
	}
	db, err := parley.Open(parley.Config{Timeout: 10 * time.Second})
	check(err)
	defer db.Close()
	_, err = db.Put(ctx, "cost", make([]byte, valueBytes))
	check(err)
	for range rounds {
		own := microsPerGet(func(int) error { _, err := db.Get(ctx, "cost"); return err })
		usual := microsPerGet(func(n int) error { return nodes[n%len(nodes)].Get(ctx, "cost").Err() })
		fmt.Printf("parley %.1f µs, go-redis %.1f µs, ratio %.2f\n", own, usual, own/usual)
	}
}

func microsPerGet(get func(n int) error) float64 {
	var running sync.WaitGroup
	before := cpuTime()
	for caller := range callers {
		running.Go(func() {
			for n := range getsEach {
				check(get(caller + n))
			}
		})
	}
	running.Wait()
	return float64((cpuTime() - before).Microseconds()) / (callers * getsEach)
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
