package main

// A student's first crash.
func init() {
	var log map[int]bool
	log[0] = true
}
