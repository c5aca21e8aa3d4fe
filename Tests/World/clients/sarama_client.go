// produce BOOTSTRAP TOPIC COUNT writes the numbers below COUNT. consume BOOTSTRAP TOPIC COUNT prints the partition and the value of so many records.
// The producer does not retry, so every error of the gateway fails the program.
package main

import (
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/Shopify/sarama"
)

func main() {
	config := sarama.NewConfig()
	config.Version = sarama.V2_1_0_0
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Retry.Max = 0
	config.Producer.Return.Successes = true
	config.Consumer.Return.Errors = true

	// Requests then have batches for several partitions.
	config.Producer.Flush.Frequency = 20 * time.Millisecond
	client, err := sarama.NewClient(strings.Split(os.Args[2], ","), config)
	check(err)
	count, err := strconv.Atoi(os.Args[4])
	check(err)
	if os.Args[1] == "produce" {
		produce(client, os.Args[3], count)
	} else {
		consume(client, os.Args[3], count)
	}
}

func produce(client sarama.Client, topic string, count int) {
	var messages []*sarama.ProducerMessage
	for i := 0; i < count; i++ {
		number := sarama.StringEncoder(strconv.Itoa(i))
		messages = append(messages, &sarama.ProducerMessage{Topic: topic, Key: number, Value: number})
	}

	producer, err := sarama.NewSyncProducerFromClient(client)
	check(err)
	check(producer.SendMessages(messages))
}

func consume(client sarama.Client, topic string, count int) {
	consumer, err := sarama.NewConsumerFromClient(client)
	check(err)
	partitions, err := consumer.Partitions(topic)
	check(err)
	messages := make(chan *sarama.ConsumerMessage)
	for _, partition := range partitions {
		reader, err := consumer.ConsumePartition(topic, partition, sarama.OffsetOldest)
		check(err)
		go func() {
			for {
				select {
				case message := <-reader.Messages():
					messages <- message
				case err := <-reader.Errors():
					log.Fatal(err)
				}
			}
		}()
	}

	for ; count > 0; count-- {
		message := <-messages
		fmt.Printf("%d\t%s\n", message.Partition, message.Value)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
