// Uses keys, topics, queues and a transaction through the client of docs/guide/go.md, with numbers beyond 32 bits.
// Its argument is a gateway's URL.
package main

import (
	"context"
	"fmt"
	"net/http"
	"os"

	"shop/stormo"
)

var ctx = context.WithValue(context.Background(), stormo.ContextAccessToken, os.Getenv("TOKEN"))

func must[T any](result T, _ *http.Response, err error) T {
	if refusal, ok := err.(*stormo.GenericOpenAPIError); ok {
		panic(fmt.Sprintf("%v: %s", err, refusal.Body()))
	} else if err != nil {
		panic(err)
	}
	return result
}

func count(keys *stormo.KeysAPIService) {
	increment := stormo.NewIncrementKeyRequest("cents")
	increment.SetBy(5_000_000_001)
	counter := must(keys.IncrementKey(ctx).IncrementKeyRequest(*increment).Execute())
	fmt.Printf("%.0f\n", counter.Value)                                    // prints 5000000001
	fmt.Printf("%.0f\n", must(keys.ReadKey(ctx, "cents").Execute()).Value) // prints 5000000001
}

func publish(topics *stormo.TopicsAPIService) {
	settings := stormo.NewPutTopicRequest()
	settings.SetPartitions(1)
	settings.SetRetentionMs(365 * 86_400_000)
	settings.SetRetentionBytes(1 << 40)
	must(topics.PutTopic(ctx, "sales").PutTopicRequest(*settings).Execute())
	for _, topic := range must(topics.ListTopics(ctx).Execute()).Items {
		if topic.Name == "sales" {
			fmt.Println(topic.Configuration.GetRetentionMs())    // prints 31536000000
			fmt.Println(topic.Configuration.GetRetentionBytes()) // prints 1099511627776
		}
	}

	number, bytes := stormo.NewNewRecord(int64(6_000_000_001)), stormo.NewNewBinaryRecord("/w==")
	number.SetKey("ada")
	bytes.SetKey("ada")
	records := []stormo.PublishRecordsRequestRecordsInner{{NewRecord: number}, {NewBinaryRecord: bytes}}
	must(topics.PublishRecords(ctx, "sales").PublishRecordsRequest(*stormo.NewPublishRecordsRequest(records)).Execute())
}

func receive(queues *stormo.QueuesAPIService) []stormo.Message {
	settings := stormo.NewPutQueueRequest("sales")
	settings.SetOrdered(true)
	settings.SetAckWaitSec(40_000.001)
	fmt.Println(must(queues.PutQueue(ctx, "tally").PutQueueRequest(*settings).Execute()).AckWaitSec) // prints 40000.001

	demand := stormo.NewReceiveMessagesRequest()
	demand.SetMax(10)
	demand.SetMaxPerKey(10)
	demand.SetWaitMs(20_000)
	messages := must(queues.ReceiveMessages(ctx, "tally").ReceiveMessagesRequest(*demand).Execute()).Messages
	fmt.Printf("%.0f %s\n", messages[0].Value, messages[1].GetValueBase64()) // prints 6000000001 /w==
	return messages
}

func commit(client *stormo.APIClient, messages []stormo.Message) {
	record := stormo.NewTopicRecord("sales", "counted")
	record.SetVersionOf("cents")
	changes := stormo.Transaction{
		Writes:  []stormo.TransactionWrite{{TransactionWriteAnyOf2: stormo.NewTransactionWriteAnyOf2("cents", 1<<62)}},
		Records: []stormo.TransactionRecord{{TopicRecord: record}},
	}
	for _, message := range messages {
		changes.Acks = append(changes.Acks, *stormo.NewTransactionAck("tally", message.Receipt))
	}
	written := must(client.KeysAPI.Transact(ctx).Transaction(changes).IdempotencyKey("tally-1").Execute()).Writes[0]
	fmt.Println(written.GetValue()) // prints 4611686023427387905

	fmt.Println(must(client.QueuesAPI.ReadQueue(ctx, "tally").Execute()).Settled) // prints 2
	last := must(client.TopicsAPI.ReadRecords(ctx, "sales").Partition(0).Offset(2).Execute()).Records[0]
	fmt.Println(last.Value, *last.Headers["version"].String == written.GetVersion()) // prints counted true
}

func main() {
	settings := stormo.NewConfiguration()
	settings.Servers[0].URL = os.Args[1]
	client := stormo.NewAPIClient(settings)
	count(client.KeysAPI)
	publish(client.TopicsAPI)
	commit(client, receive(client.QueuesAPI))
}
