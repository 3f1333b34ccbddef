import module java.net.http;

/** Arguments: URL, token, match ID, request and timeout in seconds. Prints the response or the reason. */
void main(String[] args) throws InterruptedException {
  var allocator = new Allocator(HttpClient.newHttpClient(), URI.create(args[0]), args[1]);
  if (allocator.toString().contains("stadion_")) throw new AssertionError("toString() shows the token");
  try {
    IO.print(allocator.allocate(args[2], args[3], Duration.ofSeconds(Long.parseLong(args[4]))));
  } catch (Allocator.Failure failure) {
    IO.print(failure.reason);
  }
}
