package main

import (
	"net"
	"testing"
)

func TestWrongFamily(t *testing.T) {
	const anyIPv4, anyIPv6 = "00000000", "00000000000000000000000000000000"
	ipv4, ipv6, both := families{ipv4: true}, families{ipv6: true}, families{true, true}
	for _, each := range []struct {
		pod       families
		addresses []string
		v6Only    bool
		flag      string
	}{
		{ipv6, []string{anyIPv4}, false, "ipv4Only"},
		{ipv6, []string{anyIPv4, "00000000000000000000000001000000"}, false, "ipv4Only"},
		{ipv6, []string{"0000000000000000FFFF00000200F40A"}, false, "ipv4Only"},
		{ipv6, []string{anyIPv4, anyIPv6}, true, ""},
		{ipv6, []string{"0100007F"}, false, ""},
		{ipv4, []string{anyIPv6}, true, "ipv6Only"},
		{ipv4, []string{anyIPv6}, false, ""},
		{ipv4, []string{anyIPv6, anyIPv4}, true, ""},
		{both, []string{anyIPv4}, false, ""},
		{both, []string{anyIPv6}, true, ""},
		{families{}, []string{anyIPv4}, false, ""},
	} {
		var entries []string
		for _, address := range each.addresses {
			entries = append(entries, "1: "+address+":1DE6 0:0 07 0:0 0:0 0 0 0 42")
		}
		if flag := wrongFamily(each.pod, listenedFamilies(entries, func(string) bool { return each.v6Only })); flag != each.flag {
			t.Errorf("%+v gave %q", each, flag)
		}
	}
}

func TestTheKernelTellsWhichSocketsRefuseIPv4(t *testing.T) {
	for network, wanted := range map[string]families{"udp": {true, true}, "udp6": {ipv6: true}} {
		socket, err := net.ListenUDP(network, &net.UDPAddr{IP: net.IPv6unspecified})
		if err != nil {
			t.Skip(err)
		}
		found := listenedFamilies(socketEntries(socket.LocalAddr().(*net.UDPAddr).Port, "udp"), refusesIPv4)
		_ = socket.Close()
		if found != wanted {
			t.Errorf("%s: got %+v", network, found)
		}
	}
}
