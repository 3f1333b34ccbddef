package main

// Hand-written clients rely on two things that the SDK server accepts and Go's HTTP/1 server does not.

const hostLine = "\nhost:"

// A hostMask overwrites the value of each Host header, which Go refuses if it is a URL. That value is never passed on, and no line
// of a JSON body can begin like the header.
type hostMask struct{ matched int }

func (m *hostMask) apply(part []byte) {
	for at, character := range part {
		switch {
		case character == '\n':
			m.matched = 1
		case m.matched == len(hostLine) && character != '\r':
			part[at] = '-'
		case m.matched < len(hostLine) && character|0x20 == hostLine[m.matched]:
			m.matched++
		default:
			m.matched = 0
		}
	}
}

func (l *link) Read(into []byte) (int, error) {
	count, err := l.reader.Read(into)
	if !l.reader.isHTTP2 {
		l.host.apply(into[:count])
	}
	return count, err
}

// Write hides a failed response to a unary call, after which Go would drop the calls that the game has already sent.
func (l *link) Write(part []byte) (int, error) {
	count, err := l.TCPConn.Write(part)
	if l.mayPipeline.Load() {
		return len(part), nil
	}
	return count, err
}
