// Measures etcd's Go client while one member fails, for the advice in docs/products/etcd.md.
//
//	go mod init bench && go mod tidy && go build    in a directory that has only this file
//	bench HOST:PORT HOST:PORT HOST:PORT
//
// Inject the fault into the first member after the line "ready". Each configuration of the client
// then sends one write at a time for 25 s, with a deadline of 2 s.
//
// The failed writes of the client 3.7.5 in one run, with the fault on a follower of etcd 3.4.23:
//
//	configuration                             paused       partitioned from its peers
//	all endpoints, with the defaults          11 of 32     11 of 33
//	a keepalive of 10 s, with a 2 s timeout   6 of 143     11 of 31
//	WithRequireLeader                         11 of 33     74 of 223
//	SetEndpoints after each error             1 of 219     1 of 221
package main

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

func measure(mode string, endpoints []string, ready *sync.WaitGroup) {
	config := clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()}
	switch mode {
	case "keepalive":
		config.DialKeepAliveTime, config.DialKeepAliveTimeout = 10*time.Second, 2*time.Second
	case "next-endpoint":
		config.Endpoints = endpoints[:1]
	}
	client, err := clientv3.New(config)
	if err != nil {
		panic(err)
	}
	put := func() error {
		time.Sleep(100 * time.Millisecond)
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		if mode == "require-leader" {
			ctx = clientv3.WithRequireLeader(ctx)
		}
		_, err := client.Put(ctx, "raftfleet-"+mode, "value")
		return err
	}
	for range 10 {
		if err := put(); err != nil {
			panic(err)
		}
	}
	ready.Done()
	ready.Wait()
	sent, failed, last := 0, 0, 0.0
	for start := time.Now(); time.Since(start) < 25*time.Second; sent++ {
		if put() != nil {
			failed, last = failed+1, time.Since(start).Seconds()
			if mode == "next-endpoint" {
				client.SetEndpoints(endpoints[failed%len(endpoints)])
			}
		}
	}
	fmt.Printf("%s: %d of %d writes failed, the last after %.1f s\n", mode, failed, sent, last)
}

func main() {
	var ready, done sync.WaitGroup
	modes := []string{"default", "keepalive", "require-leader", "next-endpoint"}
	ready.Add(len(modes))
	for _, mode := range modes {
		done.Go(func() { measure(mode, os.Args[1:], &ready) })
	}
	ready.Wait()
	fmt.Println("ready")
	done.Wait()
}
