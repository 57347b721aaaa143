// Package config reads the endpoints of the replicas.
package config

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
)

// Endpoints returns "host:port" for each replica in a configuration file, R0 first.
func Endpoints(path string) ([]string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var config struct {
		Replicas []struct{ Host, Port string }
	}
	if err := json.Unmarshal(text, &config); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if len(config.Replicas) == 0 {
		return nil, fmt.Errorf("%s lists no replicas", path)
	}
	var endpoints []string
	for _, replica := range config.Replicas {
		endpoints = append(endpoints, net.JoinHostPort(replica.Host, replica.Port))
	}
	return endpoints, nil
}
