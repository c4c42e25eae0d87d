// Stores a payment once, however often it is sent, or counts up N times. Run it in the checkout, or
// in a module that requires the library:
//
//	go run examples/payment.go URL VALUE UUID
//	go run examples/payment.go --count N URL
//
// The URL names one node or several: http://10.0.0.1:7404,10.0.0.2:7404/v1/default/KEY
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/url"
	"os"
	"strings"
	"time"

	parley "parley.example/parley.git/api/go"
)

func main() {
	times := flag.Int("count", 0, "add 1 to the key this many times")
	flag.Parse()
	if *times <= 0 && flag.Arg(2) == "" {
		log.Fatal("give URL VALUE UUID, or --count N URL")
	}
	if err := run(context.Background(), *times); errors.Is(err, parley.ErrUnknown) {
		log.Fatal("outcome unknown: ", err)
	} else if err != nil {
		log.Fatal("not written: ", err)
	}
}

func run(ctx context.Context, times int) error {
	db, key, err := open(flag.Arg(0))
	if err != nil {
		return err
	}
	defer db.Close()
	if times > 0 {
		return count(ctx, db, key, times)
	}
	// The key is new, so the put replaces nothing. The payment's UUID makes all its puts one write.
	_, err = db.Put(ctx, key, []byte(flag.Arg(1)), parley.Replacing(parley.NoContext), parley.WithOpID(flag.Arg(2)))
	if err == nil {
		fmt.Println("stored")
	}
	return err
}

// count needs no loop for retries: each increment moves to another node by itself, and counts once.
func count(ctx context.Context, db *parley.Client, key string, times int) (err error) {
	var total int64
	for done := range times {
		if total, err = db.Increment(ctx, key, 1); err != nil {
			return fmt.Errorf("increment %d of %d: %w", done+1, times, err)
		}
	}
	fmt.Println(total)
	return nil
}

func open(address string) (db *parley.Client, key string, err error) {
	scheme, rest, _ := strings.Cut(address, "://")
	hosts, path, _ := strings.Cut(rest, "/v1/")
	keyspace, key, _ := strings.Cut(path, "/")
	if key, err = url.PathUnescape(key); err != nil {
		return nil, "", err
	}
	config := parley.Config{Endpoints: strings.Split(hosts, ","), Keyspace: keyspace, Timeout: 10 * time.Second}
	if scheme == "https" {
		config.Password, config.CAFile = os.Getenv("PARLEY_PASSWORD"), os.Getenv("PARLEY_CA_FILE")
		if config.Password == "" {
			return nil, "", errors.New("https needs PARLEY_PASSWORD")
		}
	}
	db, err = parley.Open(config)
	return db, key, err
}
