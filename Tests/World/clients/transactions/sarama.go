// sarama. README.md in the parent folder describes the steps.
// Debian's version has the requests of transactions and a consumer for read_committed, but no transactional producer. So this program sends the requests itself.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/Shopify/sarama"
)

var (
	config     = sarama.NewConfig()
	client     sarama.Client
	name       string
	partitions = []int32{0, 1, 2}
)

type producer struct {
	coordinator *sarama.Broker
	id          int64
	epoch       int16
	sequence    int32
}

func main() {
	name = os.Args[5]
	authority, err := os.ReadFile(os.Args[2])
	check(err)
	config.Version = sarama.V2_1_0_0
	config.Net.TLS.Enable = true
	config.Net.TLS.Config = &tls.Config{RootCAs: x509.NewCertPool()}
	config.Net.TLS.Config.RootCAs.AppendCertsFromPEM(authority)
	config.Net.SASL.Enable = true
	config.Net.SASL.User, config.Net.SASL.Password = os.Args[3], os.Args[4]
	config.Metadata.Retry.Max = 100
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	client, err = sarama.NewClient(strings.Split(os.Args[1], ","), config)
	check(err)

	first := start()
	if len(os.Args) > 6 && first.add(os.Args[6], []int32{0}) == sarama.ErrPolicyViolation {
		fmt.Println("refused")
	}

	first.write("committed", 1)
	ok(first.end(true))
	first.write("aborted", 2)
	ok(first.end(false))
	first.write("fenced", 3)
	second := start()
	if first.end(true) == sarama.ErrInvalidProducerEpoch {
		fmt.Println("fenced")
	}

	second.write("second", -1)
	ok(second.end(true))
	read()
}

func start() *producer {
	p := &producer{}
	ok(retry(func() sarama.KError {
		gateway, err := client.Controller()
		check(err)
		found, err := gateway.FindCoordinator(&sarama.FindCoordinatorRequest{Version: 1, CoordinatorKey: name, CoordinatorType: sarama.CoordinatorTransaction})
		check(err)
		p.coordinator = found.Coordinator
		return found.Err
	}))
	check(p.coordinator.Open(config))
	ok(retry(func() sarama.KError {
		answer, err := p.coordinator.InitProducerID(&sarama.InitProducerIDRequest{TransactionalID: &name, TransactionTimeout: 5 * time.Minute})
		check(err)
		p.id, p.epoch = answer.ProducerID, answer.ProducerEpoch
		return answer.Err
	}))
	return p
}

func (p *producer) add(topic string, partitions []int32) sarama.KError {
	return retry(func() sarama.KError {
		answer, err := p.coordinator.AddPartitionsToTxn(&sarama.AddPartitionsToTxnRequest{
			TransactionalID: name, ProducerID: p.id, ProducerEpoch: p.epoch, TopicPartitions: map[string][]int32{topic: partitions}})
		check(err)
		return answer.Errors[topic][0].Err
	})
}

func (p *producer) write(value string, offset int64) {
	ok(p.add(name, partitions))
	for _, partition := range partitions {
		request := &sarama.ProduceRequest{Version: 3, TransactionalID: &name, RequiredAcks: sarama.WaitForAll, Timeout: 30_000}
		request.AddBatch(name, partition, &sarama.RecordBatch{
			Version: 2, IsTransactional: true, ProducerID: p.id, ProducerEpoch: p.epoch, FirstSequence: p.sequence,
			FirstTimestamp: time.Now(), MaxTimestamp: time.Now(), Records: []*sarama.Record{{Value: []byte(value)}}})
		leader, err := client.Leader(name, partition)
		check(err)
		ok(retry(func() sarama.KError {
			answer, err := leader.Produce(request)
			check(err)
			return answer.GetBlock(name, partition).Err
		}))
	}

	p.sequence++
	if offset < 0 {
		return
	}

	ok(retry(func() sarama.KError {
		answer, err := p.coordinator.AddOffsetsToTxn(&sarama.AddOffsetsToTxnRequest{TransactionalID: name, ProducerID: p.id, ProducerEpoch: p.epoch, GroupID: name})
		check(err)
		return answer.Err
	}))
	group, err := client.Coordinator(name)
	check(err)
	ok(retry(func() sarama.KError {
		answer, err := group.TxnOffsetCommit(&sarama.TxnOffsetCommitRequest{
			TransactionalID: name, GroupID: name, ProducerID: p.id, ProducerEpoch: p.epoch,
			Topics: map[string][]*sarama.PartitionOffsetMetadata{name: {{Partition: 0, Offset: offset}}}})
		check(err)
		return answer.Topics[name][0].Err
	}))
}

func (p *producer) end(commit bool) sarama.KError {
	return retry(func() sarama.KError {
		answer, err := p.coordinator.EndTxn(&sarama.EndTxnRequest{TransactionalID: name, ProducerID: p.id, ProducerEpoch: p.epoch, TransactionResult: commit})
		check(err)
		return answer.Err
	})
}

func read() {
	consumer, err := sarama.NewConsumerFromClient(client)
	check(err)
	for _, partition := range partitions {
		reader, err := consumer.ConsumePartition(name, partition, sarama.OffsetOldest)
		check(err)
		for message := range reader.Messages() {
			fmt.Printf("%d %s\n", partition, message.Value)
			if string(message.Value) == "second" {
				break
			}
		}
	}
}

// retry repeats a request after the errors that sarama's transactional producer retries.
func retry(request func() sarama.KError) sarama.KError {
	for {
		switch err := request(); err {
		case sarama.ErrConcurrentTransactions, sarama.ErrOffsetsLoadInProgress, sarama.ErrConsumerCoordinatorNotAvailable, sarama.ErrNotCoordinatorForConsumer,
			sarama.ErrNotLeaderForPartition, sarama.ErrNotEnoughReplicas, sarama.ErrUnknownTopicOrPartition:
			time.Sleep(20 * time.Millisecond)
		default:
			return err
		}
	}
}

func ok(err sarama.KError) {
	if err != sarama.ErrNoError {
		log.Panic(err)
	}
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}
