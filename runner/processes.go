package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	setChildSubreaper = 36
	killTimeout       = 5 * time.Second
	maxScriptBytes    = 256 << 10
)

type process struct {
	pid, parent, group, startTime int
	// The process's state as in proc(5), such as "S" or "T".
	state string
	// The first changes with each exec, and the second with each child that the process has waited for.
	stackAddress, childFaults int
	// The leader of its session, if that has a terminal.
	terminalOwner int
	// Bit masks of signals.
	caught, ignored, awaited int
	// Of the program, or of a script's interpreter.
	name string
	args []string
	// For a shell, its commands without comments. Empty if they cannot be read.
	script string
	// The targets of its standard input and output.
	input, output string
}

// adoptOrphans makes the runner the parent of every descendant that loses its own, also in a Pod that shares process IDs.
func adoptOrphans() error {
	if os.Getpid() == 1 {
		return nil
	}
	if _, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, setChildSubreaper, 1, 0); errno != 0 {
		return os.NewSyscallError("prctl", errno)
	}
	return nil
}

// reap returns when no child is left. It passes on the exit code of the given one, as a shell would report it.
func reap(pid int, exited func(code int, signal syscall.Signal)) {
	for {
		var status syscall.WaitStatus
		reaped, err := syscall.Wait4(-1, &status, 0, nil)
		switch {
		case errors.Is(err, syscall.ECHILD):
			return
		case reaped != pid:
		case status.Signaled():
			pid = 0
			exited(codeOf(status.Signal()), status.Signal())
		default:
			pid = 0
			exited(status.ExitStatus(), 0)
		}
	}
}

func codeOf(signal syscall.Signal) int { return 128 + int(signal) }

// killAll kills every descendant, until the channel says that none is left.
func killAll(empty <-chan struct{}) error {
	var refusal error
	for deadline := time.After(killTimeout); ; {
		select {
		case <-empty:
			return nil
		case <-deadline:
			return cmp.Or(refusal, errors.New("a process has outlived SIGKILL"))
		case <-time.After(firstPause):
		}
		for _, each := range descendants() {
			refusal = cmp.Or(each.send(syscall.SIGKILL), refusal)
		}
	}
}

// statFields returns the fields from the third on, and a function that reads one by its number in proc(5).
func statFields(pid int) ([]string, func(number int) int) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	// The second field is a name in parentheses, which can have any character.
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	return fields, func(number int) int {
		value, _ := strconv.Atoi(fields[number-3])
		return value
	}
}

// zombieStatus says how a process has ended that its parent has yet to reap.
func (p *process) zombieStatus() (status syscall.WaitStatus, isKnown bool) {
	fields, field := statFields(p.pid)
	// Without permission, the kernel shows 0 in both of these fields.
	if len(fields) < 50 || field(22) != p.startTime || (field(35) == 0 && field(52) == 0) {
		return 0, false
	}
	return syscall.WaitStatus(field(52)), true
}

// zombieCode returns the exit code of such a process, or else -1.
func (p *process) zombieCode() int {
	status, isKnown := p.zombieStatus()
	if !isKnown {
		return -1
	}
	if status.Signaled() {
		return codeOf(status.Signal())
	}
	return status.ExitStatus()
}

// readStat returns nil for a process that has exited.
func readStat(pid int) *process {
	fields, field := statFields(pid)
	// A process whose main thread has exited looks like a zombie.
	if len(fields) < 32 || (strings.ContainsAny(fields[0], "ZX") && field(20) <= 1) {
		return nil
	}
	found := &process{pid: pid, parent: field(4), group: field(5), startTime: field(22), awaited: field(32), ignored: field(33), caught: field(34)}
	found.state, found.stackAddress, found.childFaults = fields[0], field(28), field(11)
	if field(7) != 0 {
		found.terminalOwner = field(6)
	}
	return found
}

// descendants returns the game's processes, oldest first.
func descendants() []*process {
	children := map[int][]*process{}
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			if each := readStat(pid); each != nil {
				children[each.parent] = append(children[each.parent], each)
			}
		}
	}
	all := children[os.Getpid()]
	for at := 0; at < len(all); at++ {
		all[at].readCommand()
		all = append(all, children[all[at].pid]...)
	}
	slices.SortFunc(all, func(a, b *process) int { return cmp.Or(a.startTime-b.startTime, a.pid-b.pid) })
	return all
}

// Tests put recorded processes in another folder.
var procFolder = "/proc"

func (p *process) file(name string) string { return fmt.Sprintf("%s/%d/%s", procFolder, p.pid, name) }

// read is empty if the process has exited.
func (p *process) read(name string) string {
	var text []byte
	_ = p.withAccess(func() (err error) {
		text, err = os.ReadFile(p.file(name))
		return err
	})
	return string(text)
}

// children is cheaper than descendants, for checks that must be quick. It suits a shell, which has one thread.
func (p *process) children() (children []*process) {
	for word := range strings.FieldsSeq(p.read(fmt.Sprintf("task/%d/children", p.pid))) {
		pid, _ := strconv.Atoi(word)
		if child := readStat(pid); child != nil {
			child.readName()
			children = append(children, child)
		}
	}
	return children
}

func (p *process) offspring() (all []*process) {
	for _, child := range p.children() {
		all = slices.Concat(all, []*process{child}, child.offspring())
	}
	return all
}

// hasState takes letters of proc(5).
func (p *process) hasState(letters string) bool {
	now := readStat(p.pid)
	return p.is(now) && strings.Contains(letters, now.state)
}

func (p *process) isSuspended() bool { return p.hasState("T") }

func (p *process) readName() {
	line, _ := os.ReadFile(p.file("cmdline"))
	words := strings.Split(string(line), "\x00")
	if path.Base(words[0]) == "busybox" && len(words) > 1 {
		words = words[1:]
	}
	p.name, p.args = path.Base(words[0]), words[1:]
}

// runsAgain is true if the process runs the same program, perhaps with other arguments, such as the next map.
// An interpreter counts only with the same script, so their first arguments that are files must agree.
func (p *process) runsAgain(earlier *process) bool {
	firstFile := func(args []string) string {
		for _, each := range args {
			file := each
			if !path.IsAbs(file) {
				file = p.file("cwd") + "/" + file
			}
			if found, err := os.Stat(file); err == nil && found.Mode().IsRegular() {
				return each
			}
		}
		return ""
	}
	// A subshell has the command line of its script.
	return p.name == earlier.name && !p.isShell() && firstFile(p.args) == firstFile(earlier.args)
}

func (p *process) readCommand() {
	p.readName()
	_ = p.withAccess(func() (err error) {
		p.input, _ = os.Readlink(p.file("fd/0"))
		p.output, err = os.Readlink(p.file("fd/1"))
		return err
	})
	if !p.isShell() {
		// A program can also take its signals from a descriptor, or in sigwait(3), which shows only in where it sleeps.
		if place, _ := os.ReadFile(p.file("wchan")); len(place) <= 1 || bytes.Contains(place, []byte("sig")) {
			p.awaited = -1
		}
		return
	}
	var text []byte
	if slices.ContainsFunc(p.args, func(word string) bool { return hasShortFlag(word, "c") }) {
		text = []byte(strings.Join(p.args, "\n"))
	}
	// Other shells, and bash, keep their script open here.
	for _, file := range []string{p.file("fd/10"), p.file("fd/255")} {
		_ = p.withAccess(func() error {
			info, err := os.Stat(file)
			if err == nil && info.Mode().IsRegular() && info.Size() <= maxScriptBytes {
				text, err = os.ReadFile(file)
			}
			return err
		})
	}
	isComment := func(line string) bool { return strings.HasPrefix(strings.TrimSpace(line), "#") }
	p.script = strings.Join(slices.DeleteFunc(strings.Split(string(text), "\n"), isComment), "\n")
}

// hasVariable looks for the start of an entry, such as "NAME=".
func (p *process) hasVariable(start string) bool {
	return strings.Contains("\x00"+p.read("environ"), "\x00"+start)
}

// openFiles returns the target of each descriptor.
func (p *process) openFiles() map[string]string {
	links := map[string]string{}
	_ = p.withAccess(func() error {
		descriptors, err := os.ReadDir(p.file("fd"))
		for _, each := range descriptors {
			if links[each.Name()], err = os.Readlink(p.file("fd/" + each.Name())); errors.Is(err, os.ErrPermission) {
				break
			}
		}
		return err
	})
	return links
}

func (p *process) holdsAny(links ...string) bool {
	for _, link := range p.openFiles() {
		if slices.Contains(links, link) {
			return true
		}
	}
	return false
}

func (p *process) is(other *process) bool {
	return other != nil && other.pid == p.pid && other.startTime == p.startTime
}

func (p *process) isGone() bool { return !p.is(readStat(p.pid)) }

// exists is true for a zombie too.
func (p *process) exists() bool { return syscall.Kill(p.pid, 0) != syscall.ESRCH }

func areGone(processes []*process) bool {
	return !slices.ContainsFunc(processes, func(each *process) bool { return !each.isGone() })
}

func (p *process) send(signal syscall.Signal) error {
	if p.isGone() {
		return nil
	}
	err := p.withAccess(func() error { return syscall.Kill(p.pid, signal) })
	if !errors.Is(err, os.ErrPermission) {
		return nil
	}
	return fmt.Errorf("cannot send signal %d to process %d: %w: give the container the capability KILL", signal, p.pid, err)
}

// withAccess repeats a refused action as the process's user. A container whose script can change its user may lack the
// capabilities to signal or inspect that user's processes.
func (p *process) withAccess(action func() error) error {
	err := action()
	var owner syscall.Stat_t
	if !errors.Is(err, os.ErrPermission) || syscall.Stat(p.file(""), &owner) != nil {
		return err
	}
	// The raw calls change only this thread.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	setEffective := func(call uintptr, id int) { _, _, _ = syscall.RawSyscall(call, ^uintptr(0), uintptr(id), ^uintptr(0)) }
	defer setEffective(syscall.SYS_SETRESGID, os.Getegid())
	defer setEffective(syscall.SYS_SETRESUID, os.Geteuid())
	setEffective(syscall.SYS_SETRESGID, int(owner.Gid))
	setEffective(syscall.SYS_SETRESUID, int(owner.Uid))
	return action()
}
