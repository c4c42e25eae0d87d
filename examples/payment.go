// Stores a payment once, however often it is sent, or counts up N times:
//
//	go run payment.go URL VALUE UUID
//	go run payment.go --count N URL
//
// The URL names one node or several: http://10.0.0.1:7404,10.0.0.2:7404/v1/default/KEY
package main

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"time"
)

var urls []string
var client = http.Client{Timeout: 5 * time.Second} // a frozen node keeps its connections open

func main() {
	times := flag.Int("count", 0, "add 1 to the key this many times")
	flag.Parse()
	configure(flag.Arg(0))
	if *times > 0 {
		count(*times)
	} else if flag.Arg(2) != "" {
		pay(flag.Arg(1), flag.Arg(2))
	} else {
		log.Fatal("give URL VALUE UUID, or --count N URL")
	}
}

func pay(value, id string) {
	ask("PUT", http.Header{"Parley-Context": {"none"}, "Parley-Op-Id": {id}}, value) // a new key
	fmt.Println("stored")
}

func count(times int) {
	for i := 0; i < times; i++ {
		now := fmt.Sprint(time.Now().UnixMilli())
		once := http.Header{"Parley-Op-Id": {newUUID()}, "Parley-First-Sent": {now}}
		ask("POST", once, `{"commands":[["INCR"]]}`)
	}
	fmt.Println(ask("GET", http.Header{}, ""))
}

// ask sends the same request to one node after the other, so a write needs an op-id.
// With Parley-Retry-Age, whatever replaces one attempt replaces them all.
func ask(method string, headers http.Header, body string) string {
	outcome := "not written"
	for start := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		if outcome == "outcome unknown" {
			headers.Set("Parley-Retry-Age", fmt.Sprint(time.Since(start).Milliseconds()))
		}
		status, answer := send(method, headers, body)
		if status == 200 {
			return answer
		}
		isOpen := status == 0 || (status >= 500 && status != 503)
		if method == "GET" {
			outcome = "not read"
		} else if isOpen {
			outcome = "outcome unknown" // no later refusal takes that back
		}
		mayPass := isOpen || status == 503 || status == 408
		if !mayPass || time.Since(start) > 30*time.Second {
			log.Fatal(outcome, ": ", answer)
		}
		urls = append(urls[1:], urls[0])
	}
}

// send returns the status and the body, or 0 and why there is no answer.
func send(method string, headers http.Header, body string) (int, string) {
	request, err := http.NewRequest(method, urls[0], strings.NewReader(body))
	if err != nil {
		log.Fatal(err)
	}
	request.Header = headers.Clone()
	if request.URL.Scheme == "https" {
		request.Header.Set("Authorization", "Bearer "+os.Getenv("PARLEY_PASSWORD"))
	}
	answer, err := client.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		return 0, err.Error()
	}
	return answer.StatusCode, string(text)
}

func configure(url string) {
	scheme, rest, _ := strings.Cut(url, "://")
	hosts, path, _ := strings.Cut(rest, "/")
	for _, host := range strings.Split(hosts, ",") {
		urls = append(urls, scheme+"://"+host+"/"+path)
	}
	if file := os.Getenv("PARLEY_CA_FILE"); scheme == "https" && file != "" {
		pem, err := os.ReadFile(file)
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM(pem) {
			log.Fatal("no certificate in ", file, ": ", err)
		}
		client.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	}
}

func newUUID() string {
	id := make([]byte, 16)
	if _, err := rand.Read(id); err != nil {
		log.Fatal(err)
	}
	id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80 // version 4
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}
