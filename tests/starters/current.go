package main

import "google.golang.org/grpc"

var _ = grpc.NewClient

// The starter accepts today's Go, in which each iteration has its own variable.
func init() {
	var counters []*int
	for i := range max(1, 2) {
		counters = append(counters, &i)
	}
	if counters[0] == counters[1] {
		panic("the iterations share a variable")
	}
}
