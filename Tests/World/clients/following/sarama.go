// An application with sarama. See ../README.md.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
)

func main() {
	settings := map[string]string{}
	for _, line := range strings.Split(string(must(os.ReadFile(os.Args[1]))), "\n") {
		name, value, _ := strings.Cut(line, "=")
		settings[name] = value
	}

	sarama.Logger = log.New(os.Stderr, "", log.Lmicroseconds)
	bootstrap, topics, config := strings.Split(settings["bootstrap.servers"], ","), os.Args[2:], configOf(settings)
	go consume(must(sarama.NewConsumerGroup(bootstrap, settings["group.id"], config)), topics)
	if settings["reads.only"] != "" {
		select {}
	}

	producer := must(sarama.NewAsyncProducer(bootstrap, config))
	go func() {
		for {
			select {
			case record := <-producer.Successes():
				report("acked", record.Key)
			case err := <-producer.Errors():
				report("failed", err)
			}
		}
	}()
	for n := 0; ; n++ {
		key, value := sarama.StringEncoder(strconv.Itoa(n)), sarama.StringEncoder(fmt.Sprint("customer", n%20))
		producer.Input() <- &sarama.ProducerMessage{Topic: topics[n/3%len(topics)], Partition: int32(n % 3), Key: key, Value: value}
		time.Sleep(250 * time.Millisecond)
	}
}

func configOf(settings map[string]string) *sarama.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(settings["ssl.ca.location"])))
	config := sarama.NewConfig()
	config.Version = sarama.V2_8_0_0
	config.ClientID = settings["client.id"]
	config.Net.TLS.Enable, config.Net.TLS.Config = true, &tls.Config{RootCAs: roots}
	config.Net.SASL.Enable, config.Net.SASL.User, config.Net.SASL.Password = true, settings["sasl.username"], settings["sasl.password"]
	config.Net.MaxOpenRequests = 1
	config.Producer.Idempotent = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Partitioner = sarama.NewManualPartitioner
	config.Producer.Return.Successes = true
	config.Consumer.Offsets.Initial = sarama.OffsetOldest

	// What `fed client-config` prints. By default, a record fails after 300 ms of retries.
	config.Producer.Retry.Max, config.Producer.Retry.Backoff = 1200, 250*time.Millisecond
	config.Metadata.Retry.Max = 100
	config.Net.DialTimeout, config.Net.ReadTimeout = 2*time.Second, 12*time.Second
	config.Consumer.Group.Heartbeat.Interval = time.Second
	config.Consumer.Group.Rebalance.Retry.Backoff = 250 * time.Millisecond
	if timeout, err := strconv.Atoi(settings["session.timeout.ms"]); err == nil {
		config.Consumer.Group.Session.Timeout = time.Duration(timeout) * time.Millisecond
	}

	return config
}

// Consume returns at each rebalance, so applications call it in a loop.
func consume(group sarama.ConsumerGroup, topics []string) {
	for {
		if err := group.Consume(context.Background(), topics, member{}); err != nil {
			report("error", err)
			time.Sleep(250 * time.Millisecond)
		}
	}
}

type member struct{}

func (member) Setup(sarama.ConsumerGroupSession) error { return nil }

func (member) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case record, isOpen := <-claim.Messages():
			if !isOpen {
				return nil
			}
			report("read", string(record.Key))
			session.MarkMessage(record, "")
		case <-session.Context().Done():
			return nil
		}
	}
}

func report(event string, detail any) {
	fmt.Println(event, time.Now().UnixMilli(), detail)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
