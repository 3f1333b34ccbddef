// This file splits a shell script into commands, well enough to find the one that starts the game.
// src/supervision/decide-commands.ts does the same.

package main

import (
	"slices"
	"strings"
)

// command is a keyword, a parenthesis, or a simple command without its assignments and redirections.
type command struct {
	name string
	args []string
	// The operator that follows it, such as "||".
	next string
}

func (c command) is(names ...string) bool { return slices.Contains(names, c.name) }

var shellKeywords = strings.Fields("if then else elif fi while until do done ! time { }")

// wordAt returns the word that begins at start, without its quotes, and where it ends.
func wordAt(script string, start int) (string, int) {
	var word []byte
	follows := func(chars string) bool { return len(word) > 0 && strings.IndexByte(chars, word[len(word)-1]) >= 0 }
	quote, depth, at := byte(0), 0, start
	for ; at < len(script); at++ {
		switch char := script[at]; {
		case char == '\\' && quote != '\'' && at+1 < len(script):
			at++
			word = append(word, script[at])
		case quote != 0 && char == quote:
			quote = 0
		case quote != 0:
			word = append(word, char)
		case char == '\'' || char == '"':
			quote = char
		case char == '`':
			word, quote = append(word, '$'), char
		case char == '(' && (depth > 0 || follows("$<>=")):
			depth++
		case depth > 0 && char == ')':
			depth--
		case depth > 0:
		case strings.IndexByte(" \t\r\n;|()", char) >= 0, char == '&' && !follows("<>") && !hasPrefix(script[at:], "&>"):
			return string(word), at
		default:
			word = append(word, char)
		}
	}
	return string(word), at
}

func commandsOf(text string) (commands []command) {
	script := strings.ReplaceAll(text, "\\\n", " ") + "\n"
	var words []string
	end := func(next string) {
		if start := slices.IndexFunc(words, func(word string) bool { return !strings.Contains(word, "=") }); start >= 0 {
			commands = append(commands, command{words[start], words[start+1:], next})
		} else if len(words) > 0 || next == "&&" || next == "||" {
			// An assignment by itself is a command without a name.
			commands = append(commands, command{next: next})
		}
		if words = nil; next == "(" || next == ")" {
			commands = append(commands, command{name: next})
		}
	}
	for at, isRedirected := 0, false; at < len(script); {
		if script[at] == '#' {
			at += strings.IndexByte(script[at:], '\n')
		}
		word, after := wordAt(script, at)
		switch {
		case after == at && hasPrefix(script[at:], "&&", "||"):
			after += 2
			end(script[at:after])
		case after == at:
			if after++; !hasPrefix(script[at:], " ", "\t", "\r") {
				end(script[at:after])
			}
		case isRedirected || hasPrefix(strings.TrimLeft(word, "0123456789&"), "<", ">"):
			isRedirected = strings.TrimRight(word, "<>") != word
		case slices.Contains(shellKeywords, word) && (len(words) == 0 || words[0] == "function"):
			end("")
			commands = append(commands, command{name: word})
		case word != "":
			words = append(words, word)
		}
		at = after
	}
	return commands
}

func fileNameOf(word string) string { return word[strings.LastIndexByte(word, '/')+1:] }

// stemOf returns the file's name without its folder and extension.
func stemOf(word string) string {
	stem, _, _ := strings.CutLast(fileNameOf(word), ".")
	return stem
}

// isExpanded is true if the shell makes something else of the word.
func isExpanded(word string) bool { return strings.ContainsAny(fileNameOf(word), "$*") }

// starts is true if the program, or its script, has the command's name, and has each of its arguments that the text shows.
func (c command) starts(program *process) bool {
	shown := slices.DeleteFunc(slices.Clone(c.args), isExpanded)
	names := []string{stemOf(program.name)}
	if at := slices.IndexFunc(program.args, func(word string) bool { return !hasPrefix(word, "-") }); at >= 0 {
		names = append(names, stemOf(program.args[at]))
	}
	hasName := stemOf(c.name) != "" && slices.Contains(names, stemOf(c.name))
	if isExpanded(c.name) {
		hasName = len(shown) > 0
	}
	return hasName && !slices.ContainsFunc(shown, func(word string) bool {
		return !slices.ContainsFunc(program.args, func(each string) bool { return stemOf(each) == stemOf(word) })
	})
}
