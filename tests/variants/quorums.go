package main

import (
	"math/rand"
	"sort"
	"time"
)

var random = rand.New(rand.NewSource(time.Now().UnixNano()))

// majority counts the leader.
func (r *replica) majority() int {
	switch {
	case commitAfterOneVote.on:
		return 2
	case assumeFiveReplicas.on:
		return 3
	case waitForEverybody.on:
		return r.size
	}
	return r.size/2 + 1
}

// fastQuorum counts the leader.
func (r *replica) fastQuorum() int {
	switch {
	case partA.on, majorityIsFast.on, commitAfterOneVote.on, assumeFiveReplicas.on, waitForEverybody.on:
		return r.majority()
	case largeFastQuorum.on:
		return r.size - 1
	}
	failures := r.size / 2
	return failures + (failures+1)/2
}

// choosePeers returns the peers that form a quorum of this size with the leader.
func (r *replica) choosePeers(quorum int) []uint32 {
	peers := r.network.peers()
	switch {
	case askEverybody.on:
		return peers
	case askPrevious.on:
		for i, j := 0, len(peers)-1; i < j; i, j = i+1, j-1 {
			peers[i], peers[j] = peers[j], peers[i]
		}
	case askLowest.on:
		sort.Slice(peers, func(i, j int) bool { return peers[i] < peers[j] })
	case askRandom.on:
		random.Shuffle(len(peers), func(i, j int) { peers[i], peers[j] = peers[j], peers[i] })
	}
	return peers[:quorum-1]
}

func contains(peers []uint32, peer uint32) bool {
	for _, other := range peers {
		if other == peer {
			return true
		}
	}
	return false
}

func without(peers, excluded []uint32) []uint32 {
	var rest []uint32
	for _, peer := range peers {
		if !contains(excluded, peer) {
			rest = append(rest, peer)
		}
	}
	return rest
}
