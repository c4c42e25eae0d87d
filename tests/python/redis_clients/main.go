// Writes through go-redis in both modes; see ../redis_failover.py.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func write(name string, client redis.Cmdable) {
	for n := 0; ; n++ {
		outcome, err := client.Set(context.Background(), fmt.Sprint(name, ":", n), n, 0).Result()
		if err != nil {
			outcome = err.Error()
		}
		fmt.Println(name, n, outcome)
		time.Sleep(200 * time.Millisecond)
	}
}

func main() {
	nodes, password := strings.Split(os.Getenv("NODES"), ","), os.Getenv("PASSWORD")
	var config *tls.Config
	if password != "" {
		ca, err := os.ReadFile(os.Getenv("CA"))
		if err != nil {
			log.Fatal(err)
		}
		config = &tls.Config{RootCAs: x509.NewCertPool()}
		config.RootCAs.AppendCertsFromPEM(ca)
	}
	cluster := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: nodes, Password: password, TLSConfig: config,
		DialTimeout: 3 * time.Second, DialerRetries: 1, ReadTimeout: 3 * time.Second,
		MaxRedirects: 8, MinRetryBackoff: 200 * time.Millisecond,
	})
	go func() {
		for range time.Tick(time.Second) {
			cluster.ReloadState(context.Background())
		}
	}()
	go write("go-redis-cluster", cluster)
	// DialTimeout also covers the question for the master. go-redis leaves a frozen sentinel only if
	// all attempts to ask it have failed within that time.
	write("go-redis-sentinel", redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: "parley", SentinelAddrs: nodes,
		Password: password, SentinelPassword: password,
		Dialer:      redis.NewDialer(&redis.Options{DialTimeout: 3 * time.Second, TLSConfig: config}),
		DialTimeout: 12 * time.Second, DialerRetries: 1,
		ReadTimeout: 3 * time.Second, MaxRetries: 2, MinRetryBackoff: 200 * time.Millisecond,
	}))
}
