package shaper

import (
	"container/heap"
	"time"
)

// maxFlight limits the bytes in flight in one direction. It is enough for 500 ms at 1 Gbit/s.
const maxFlight = 64 << 20

// delayQueue holds the packets in flight, ordered by delivery time and then by arrival. The zero value
// is an empty queue.
type delayQueue struct {
	packets packetHeap
	serial  uint64
	bytes   int
}

type packet struct {
	due    time.Time
	serial uint64
	data   []byte
}

// add queues a packet for delivery at due. It returns false if the queue is full.
func (q *delayQueue) add(due time.Time, data []byte) bool {
	if q.bytes+len(data) > maxFlight {
		return false
	}
	q.bytes += len(data)
	q.serial++
	heap.Push(&q.packets, packet{due, q.serial, data})
	return true
}

// next removes and returns the first packet if it is due. Otherwise it returns the time until that
// packet is due, or a negative duration if the queue is empty.
func (q *delayQueue) next(now time.Time) (data []byte, wait time.Duration) {
	if len(q.packets) == 0 {
		return nil, -1
	}
	if wait := q.packets[0].due.Sub(now); wait > 0 {
		return nil, wait
	}
	first, _ := heap.Pop(&q.packets).(packet) // the heap holds only packets
	q.bytes -= len(first.data)
	return first.data, 0
}

// packetHeap implements [heap.Interface].
type packetHeap []packet

func (h packetHeap) Len() int      { return len(h) }
func (h packetHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h packetHeap) Less(i, j int) bool {
	if h[i].due.Equal(h[j].due) {
		return h[i].serial < h[j].serial
	}
	return h[i].due.Before(h[j].due)
}

func (h *packetHeap) Push(x any) {
	p, _ := x.(packet) // delayQueue pushes only packets
	*h = append(*h, p)
}

func (h *packetHeap) Pop() any {
	last := len(*h) - 1
	p := (*h)[last]
	(*h)[last] = packet{} // let the data be garbage collected
	*h = (*h)[:last]
	return p
}
