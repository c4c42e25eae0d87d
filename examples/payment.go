// Stores a payment once, however often it is sent:
// go run payment.go http://127.0.0.1:7404/v1/default/KEY VALUE ID
package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"
	"time"
)

func main() {
	client := http.Client{Timeout: 10 * time.Second} // or a node that falls silent ends it all
	isSecured := strings.HasPrefix(os.Args[1], "https:")
	if file := os.Getenv("PARLEY_CA_FILE"); isSecured && file != "" {
		pem, err := os.ReadFile(file)
		roots := x509.NewCertPool()
		if !roots.AppendCertsFromPEM(pem) {
			log.Fatal("no certificate in ", file, ": ", err)
		}
		client.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	}
	earlier := ""
	for try := 0; try < 20; try++ {
		request, err := http.NewRequest("PUT", os.Args[1], strings.NewReader(os.Args[2]))
		if err != nil {
			log.Fatal(err)
		}
		request.Header.Set("Parley-Context", "none")   // the key is new
		request.Header.Set("Parley-Op-Id", os.Args[3]) // a UUID, the same in every attempt
		if isSecured {
			request.Header.Set("Authorization", "Bearer "+os.Getenv("PARLEY_PASSWORD"))
		}
		answer, err := client.Do(request)
		if err != nil {
			log.Print(err)
		}
		if err == nil && answer.StatusCode == 200 {
			fmt.Println("stored")
			return
		}
		wasLate := err == nil && answer.StatusCode == 408
		if err == nil && answer.StatusCode < 500 && !wasLate {
			log.Fatal("refused: ", answer.Status, earlier)
		}
		if err != nil || (answer.StatusCode != 503 && !wasLate) {
			earlier = "; an earlier attempt may be stored" // a refusal speaks of its own attempt
		}
		time.Sleep(200 * time.Millisecond) // no answer, 408 or 502 to 504: another try may help
	}
	log.Fatal("gave up", earlier)
}
