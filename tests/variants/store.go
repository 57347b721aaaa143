package main

import "epaxos/pb"

type store map[string][]byte

func (s store) apply(operation *pb.Operation) *pb.ProposeResponse {
	switch kind := operation.GetKind().(type) {
	case *pb.Operation_Put:
		s[kind.Put.Key] = kind.Put.Value
	case *pb.Operation_Delete:
		switch _, exists := s[kind.Delete.Key]; {
		case deleteOfMissingPanics.on && !exists:
			store(nil)[kind.Delete.Key] = nil
		case deleteIgnored.on:
		case deleteLeavesEmptyValue.on:
			s[kind.Delete.Key] = nil
		default:
			delete(s, kind.Delete.Key)
		}
	}
	return s.result(operation)
}

// result returns the outcome of an operation, and changes nothing.
func (s store) result(operation *pb.Operation) *pb.ProposeResponse {
	if operation.GetGet() == nil {
		return &pb.ProposeResponse{Outcome: &pb.ProposeResponse_Written{Written: &pb.Written{}}}
	}
	value, found := s[keyOf(operation)]
	if emptyIsNotFound.on {
		found = len(value) > 0
	}
	if !found && !missingIsEmpty.on {
		return &pb.ProposeResponse{Outcome: &pb.ProposeResponse_NotFound{NotFound: &pb.NotFound{}}}
	}
	return &pb.ProposeResponse{Outcome: &pb.ProposeResponse_Found{Found: value}}
}
