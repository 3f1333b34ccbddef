import module java.base;
import module java.net.http;

/** Allocates from Stadion, with Java 25 or later. Not for Agones, where a repeat takes a second server. */
public record Allocator(HttpClient http, URI url, String token) {
  private static final Set<String> RETRIED = Set.of("OVERLOADED", "CONTENTION", "UNAVAILABLE", "OUTCOME_UNKNOWN");

  /** {@code reason} is the allocator's, such as NO_SERVER. After OUTCOME_UNKNOWN, repeat the call to find the server. */
  public static final class Failure extends Exception {
    private static final long serialVersionUID = 1;
    public final String reason;

    Failure(String reason, String detail) {
      super(reason + ": " + detail);
      this.reason = reason;
    }
  }

  public Allocator {
    if (!"https".equals(url.getScheme()) && !Set.of("localhost", "127.0.0.1", "[::1]").contains(url.getHost()))
      throw new IllegalArgumentException("a token needs an https URL, except on loopback");
    if (!token.matches("[!-~]+")) throw new IllegalArgumentException("the token must be one word of ASCII characters");
  }

  /** A record's own would show the token. */
  @Override
  public String toString() {
    return "Allocator[" + url + "]";
  }

  /** Takes and returns JSON. If the request has waitSeconds, give a timeout of over twice that. */
  public String allocate(String matchId, String json, Duration timeout) throws Failure, InterruptedException {
    long deadline = System.nanoTime() + timeout.toNanos();
    if (matchId.isEmpty()) throw new IllegalArgumentException("matchId must not be empty");
    String path = url.getRawPath().replaceFirst("/(gameserverallocation)?$", "") + "/gameserverallocation";
    URI target = URI.create(url.getScheme() + "://" + url.getRawAuthority() + path + "?fieldValidation=Strict");
    // From this field, the allocator derives the same label, annotation and key as the clients.
    String escaped = matchId.chars().mapToObj("\\u%04x"::formatted).collect(Collectors.joining());
    String rest = json.substring(json.indexOf('{') + 1).strip();
    String body = "{\"matchId\":\"" + escaped + (rest.startsWith("}") ? "\"" : "\",") + rest;
    // Players may come back to a world, and a replay would not admit them again.
    boolean isWorld = !field(json, "exclusiveKey").isEmpty();
    String identity = isWorld
        ? UUID.randomUUID().toString()
        : field(json, "namespace") + "\n" + field(json, "agones.dev/fleet") + "\n" + matchId;
    String key = isWorld ? digest(identity) : null;
    List<String> ended = new ArrayList<>();
    boolean mayHaveServer = false;
    for (int attempt = 0; ; attempt++) {
      // The first attempt leaves time for a repeat.
      long limitMs = Math.max(2, (deadline - System.nanoTime()) / (attempt == 0 ? 2_000_000 : 1_000_000));
      HttpRequest.Builder request = HttpRequest.newBuilder(target)
          .version(HttpClient.Version.HTTP_1_1)
          .timeout(Duration.ofMillis(limitMs))
          .header("Authorization", "Bearer " + token)
          .header("Grpc-Timeout", limitMs * 9 / 10 + "m")
          .POST(HttpRequest.BodyPublishers.ofString(body));
      if (key != null) request.header("Idempotency-Key", key);
      String reason = "OUTCOME_UNKNOWN";
      String detail;
      long pauseMs = ThreadLocalRandom.current().nextLong(Math.min(1000, 100 << Math.min(attempt, 4)));
      try {
        HttpResponse<String> response = http.send(request.build(), HttpResponse.BodyHandlers.ofString());
        detail = response.body();
        if (response.statusCode() == 200 && response.headers().firstValue("Stadion-Reason").isEmpty()) {
          if (!detail.contains("\"ended\":true")) return detail;
          // The match's server has ended, and only a new key gets another.
          String server = field(detail, "gameServerName");
          key = digest(identity + "\n" + server + "\n" + Collections.frequency(ended, server));
          ended.add(server);
          continue;
        }
        reason = response.headers().firstValue("Stadion-Reason").orElse(reason);
        if (!RETRIED.contains(reason)) throw new Failure(reason, detail);
        pauseMs += 1000 * response.headers().firstValueAsLong("Retry-After").orElse(0);
      } catch (IOException error) {
        detail = error.toString();
      }
      mayHaveServer |= reason.equals("OUTCOME_UNKNOWN");
      if (pauseMs + 250 > (deadline - System.nanoTime()) / 1_000_000)
        throw new Failure(mayHaveServer ? "OUTCOME_UNKNOWN" : reason, detail);
      Thread.sleep(pauseMs);
    }
  }

  /** The text that every field of this name has, or "" if there is none or they differ. */
  private static String field(String json, String name) {
    Pattern pattern = Pattern.compile("\"" + Pattern.quote(name) + "\"\\s*:\\s*\"([^\"]*)\"");
    List<String> values = pattern.matcher(json).results().map(found -> found.group(1)).distinct().toList();
    return values.size() == 1 ? values.getFirst() : "";
  }

  private static String digest(String text) {
    try {
      byte[] hash = MessageDigest.getInstance("SHA-256").digest(text.getBytes(StandardCharsets.UTF_8));
      return HexFormat.of().formatHex(hash, 0, 16);
    } catch (NoSuchAlgorithmException error) {
      throw new IllegalStateException(error);
    }
  }
}
