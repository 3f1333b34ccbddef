// This file notices a game that listens in none of its Pod's IP families. src/runtime/ip-families.ts does the same.

package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// How long a game has to open its port in the other family.
const familyGrace = 2 * time.Second

type families struct{ ipv4, ipv6 bool }

// checkFamilies reports a game that players cannot reach. It returns at once for any other.
func (game *game) checkFamilies(ctx context.Context) {
	own := podFamilies()
	for end := time.Now().Add(familyGrace); ; {
		flag := wrongFamily(own, listenedFamilies(socketEntries(game.port, "tcp", "udp"), refusesIPv4))
		if flag == "" {
			return
		}
		if time.Now().After(end) {
			postOnce(fmt.Sprintf("run=%d&%s", game.number, flag))
			return
		}
		if !sleep(ctx, socketPause) {
			return
		}
	}
}

// wrongFamily returns the report's flag, or "" if the game can be reached or there is doubt.
func wrongFamily(pod, game families) string {
	switch [2]families{pod, game} {
	case [2]families{{ipv6: true}, {ipv4: true}}:
		return "ipv4Only"
	case [2]families{{ipv4: true}, {ipv6: true}}:
		return "ipv6Only"
	}
	return ""
}

// podFamilies leaves out link-local addresses, which a Pod can have in a family that its cluster lacks.
func podFamilies() (found families) {
	addresses, _ := net.InterfaceAddrs()
	for _, address := range addresses {
		if network, ok := address.(*net.IPNet); ok && network.IP.IsGlobalUnicast() {
			found.ipv4 = found.ipv4 || network.IP.To4() != nil
			found.ipv6 = found.ipv6 || network.IP.To4() == nil
		}
	}
	return found
}

// listenedFamilies takes lines of the socket tables. It leaves out loopback, which has its own warning.
func listenedFamilies(entries []string, refusesIPv4 func(inode string) bool) (found families) {
	for _, entry := range entries {
		fields := strings.Fields(entry)
		words, _, _ := strings.Cut(fields[1], ":")
		var ip net.IP
		for word := range slices.Chunk([]byte(words), 8) {
			value, _ := strconv.ParseUint(string(word), 16, 32)
			ip = binary.NativeEndian.AppendUint32(ip, uint32(value))
		}
		switch {
		case ip.IsLoopback():
		case ip.To4() != nil:
			found.ipv4 = true
		default:
			found.ipv6 = true
			found.ipv4 = found.ipv4 || (ip.IsUnspecified() && !refusesIPv4(fields[9]))
		}
	}
	return found
}

// refusesIPv4 asks the kernel for a socket's IPV6_V6ONLY, which the tables lack. It is false in case of doubt. See sock_diag(7).
func refusesIPv4(inode string) bool {
	const (
		byFamily, requestSize = 20, 72
		// Offsets in struct inet_diag_msg.
		inodeAt, attributesAt = 68, 72
		v6OnlyAttribute       = 11
		// TCP's listeners, and the state of an unconnected UDP socket.
		states = 1<<10 | 1<<7
	)
	order := binary.NativeEndian
	isOnly := func(message syscall.NetlinkMessage) bool {
		if len(message.Data) < attributesAt || fmt.Sprint(order.Uint32(message.Data[inodeAt:])) != inode {
			return false
		}
		for rest := message.Data[attributesAt:]; len(rest) > 4; {
			if order.Uint16(rest[2:]) == v6OnlyAttribute {
				return rest[4] == 1
			}
			rest = rest[min(len(rest), max(4, (int(order.Uint16(rest))+3)&^3)):]
		}
		return false
	}
	socket, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK, syscall.NETLINK_INET_DIAG)
	if err != nil {
		return false
	}
	defer func() { _ = syscall.Close(socket) }()
	buffer := make([]byte, 16<<10)
	for _, protocol := range []byte{syscall.IPPROTO_UDP, syscall.IPPROTO_TCP} {
		request := make([]byte, requestSize)
		order.PutUint32(request, requestSize)
		order.PutUint16(request[4:], byFamily)
		order.PutUint16(request[6:], syscall.NLM_F_REQUEST|syscall.NLM_F_DUMP)
		request[16], request[17] = syscall.AF_INET6, protocol
		order.PutUint32(request[20:], states)
		// The kernel has each part of its reply ready before the next read.
		for _, err := syscall.Write(socket, request); err == nil; {
			var size int
			size, err = syscall.Read(socket, buffer)
			if messages, _ := syscall.ParseNetlinkMessage(buffer[:max(size, 0)]); slices.ContainsFunc(messages, isOnly) {
				return true
			}
		}
	}
	return false
}
