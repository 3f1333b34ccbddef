/*
 * A game server that starts in about a millisecond. It replies to each datagram on UDP port 7654:
 *
 *   SHUTDOWN, EXIT, CRASH   "ACK: " and the command. It then calls Shutdown(), exits with 0, or exits with 1.
 *                           It first waits until the SDK shows the match, which a real match would outlast.
 *   READY                   The same, but it calls Ready() again.
 *   LABEL check VALUE       The same, after it has set that label.
 *   LEAK, LEAK_IN_CHILD     "ACK: " and the command. It, or a child process, then takes memory until it is killed.
 *   anything else           Its user, its process ID, and whether it was the first to create a file in TMPDIR.
 *
 * With the variable NO_SDK, it calls neither Ready() nor Health(), and with NO_PINGS only Ready().
 * It hangs if an earlier process has created LOCK_FILE, and crashes if MAP is "missing". With the argument "probe", it only exits.
 * It mounts the folder MOUNT_FOLDER in TMPDIR, which needs privileges.
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *setting(const char *name, const char *otherwise) { return getenv(name) ? getenv(name) : otherwise; }

/* Repeats the SDK call until it succeeds. Returns whether the response shows the state Allocated. */
static int call(const char *route, const char *body) {
  char request[512];
  int size = snprintf(request, sizeof request,
                      "%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %zu\r\nConnection: close\r\n\r\n%s", route,
                      strlen(body), body);
  const char *host = setting("AGONES_SDK_GRPC_HOST", "127.0.0.1"), *port = setting("AGONES_SDK_HTTP_PORT", "9358");
  struct addrinfo *sdk;
  for (;; usleep(50000)) {
    char response[16384] = {0};
    if (getaddrinfo(host, port, NULL, &sdk) != 0) continue;
    int server = socket(sdk->ai_family, SOCK_STREAM, 0);
    if (connect(server, sdk->ai_addr, sdk->ai_addrlen) == 0 && send(server, request, size, MSG_NOSIGNAL) == size)
      recv(server, response, sizeof response - 1, MSG_WAITALL);
    close(server);
    freeaddrinfo(sdk);
    if (strncmp(response + 9, "200", 3) == 0) return strstr(response, "\"Allocated\"") != NULL;
  }
}

static void *report_health(void *unused) {
  for (;; sleep(2)) call("POST /health", "{}");
  return unused;
}

static void leak(void) {
  for (;;) *(volatile char *)malloc(4096) = 1;
}

static void stop(int signal) { _exit(signal != SIGTERM); }

int main(int count, char **arguments) {
  if (count > 1 && !strcmp(arguments[1], "probe")) return 0;
  if (!strcmp(setting("MAP", ""), "missing")) return 1;
  signal(SIGTERM, stop);
  if (getenv("LOCK_FILE") && open(getenv("LOCK_FILE"), O_CREAT | O_EXCL, 0400) < 0) pause();
  char file[256];
  snprintf(file, sizeof file, "%s/match", setting("TMPDIR", "/tmp"));
  int is_first = open(file, O_CREAT | O_EXCL, 0400) >= 0;
  snprintf(file, sizeof file, "%s/mounted", setting("TMPDIR", "/tmp"));
  if (getenv("MOUNT_FOLDER") && (mkdir(file, 0700) || mount(getenv("MOUNT_FOLDER"), file, NULL, MS_BIND, NULL))) return 3;
  struct sockaddr_in6 own = {.sin6_family = AF_INET6, .sin6_port = htons(7654)}, sender;
  int game = socket(AF_INET6, SOCK_DGRAM, 0);
  if (bind(game, (struct sockaddr *)&own, sizeof own) != 0) return 2;
  pthread_t thread;
  if (!getenv("NO_SDK")) {
    if (!getenv("NO_PINGS")) pthread_create(&thread, NULL, report_health, NULL);
    call("POST /ready", "{}");
  }
  for (;;) {
    char command[128] = {0}, value[64], text[256];
    socklen_t length = sizeof sender;
    if (recvfrom(game, command, sizeof command - 1, 0, (struct sockaddr *)&sender, &length) < 0) continue;
    int is_label = sscanf(command, "LABEL check %63s", value) == 1;
    int shuts_down = !strcmp(command, "SHUTDOWN"), exits = !strcmp(command, "EXIT"), crashes = !strcmp(command, "CRASH");
    int returns = !strcmp(command, "READY");
    int leaks = !strcmp(command, "LEAK"), child_leaks = !strcmp(command, "LEAK_IN_CHILD");
    if (is_label) {
      snprintf(text, sizeof text, "{\"key\":\"check\",\"value\":\"%s\"}", value);
      call("PUT /metadata/label", text);
    }
    if (is_label || returns || shuts_down || exits || crashes || leaks || child_leaks)
      snprintf(text, sizeof text, "ACK: %s", command);
    else snprintf(text, sizeof text, "{\"user\":%d,\"pid\":%d,\"isFirst\":%s}", getuid(), getpid(), is_first ? "true" : "false");
    sendto(game, text, strlen(text), 0, (struct sockaddr *)&sender, length);
    if (leaks || (child_leaks && fork() == 0)) leak();
    while ((returns || shuts_down || exits) && !call("GET /gameserver", "")) usleep(20000);
    if (exits || crashes) return crashes;
    if (shuts_down) call("POST /shutdown", "{}");
    if (returns) call("POST /ready", "{}");
  }
}
