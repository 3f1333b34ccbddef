import module java.net.http;
import io.grpc.CallOptions;
import io.grpc.Grpc;
import io.grpc.MethodDescriptor;
import io.grpc.TlsChannelCredentials;
import io.grpc.stub.ClientCalls;
import io.grpc.util.CertificateUtils;

/** Allocates over REST and gRPC, and prints each server's name. Usage: Allocate HOST:PORT CERTIFICATE_FOLDER */
void main(String[] args) throws Exception {
  var ca = new File(args[1], "ca.crt");
  var certificate = new File(args[1], "client.crt");
  var key = new File(args[1], "client.pkcs8.key");
  IO.println(rest(args[0], ca, certificate, key));
  IO.println(grpc(args[0], ca, certificate, key));
}

String rest(String address, File ca, File certificate, File key) throws Exception {
  var store = KeyStore.getInstance("JKS");
  store.load(null, null);
  var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
  var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
  for (var each : CertificateUtils.getX509Certificates(new FileInputStream(ca))) {
    store.setCertificateEntry(each.getSerialNumber().toString(), each);
  }
  trust.init(store);
  var chain = CertificateUtils.getX509Certificates(new FileInputStream(certificate));
  store.setKeyEntry("client", CertificateUtils.getPrivateKey(new FileInputStream(key)), new char[0], chain);
  keys.init(store, new char[0]);
  var context = SSLContext.getInstance("TLS");
  context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
  var request = HttpRequest.newBuilder(URI.create("https://" + address + "/gameserverallocation"))
      .POST(HttpRequest.BodyPublishers.ofString("{\"namespace\":\"default\"}"));
  var client = HttpClient.newBuilder().sslContext(context).build();
  var body = client.send(request.build(), HttpResponse.BodyHandlers.ofString()).body();
  return body.replaceFirst("(?s).*\"gameServerName\":\"([^\"]*)\".*", "$1");
}

String grpc(String address, File ca, File certificate, File key) throws Exception {
  var credentials = TlsChannelCredentials.newBuilder().trustManager(ca).keyManager(certificate, key).build();
  var channel = Grpc.newChannelBuilder(address, credentials).build();
  var method = MethodDescriptor.newBuilder(new FirstField(), new FirstField())
      .setType(MethodDescriptor.MethodType.UNARY)
      .setFullMethodName("allocation.AllocationService/Allocate");
  try {
    return ClientCalls.blockingUnaryCall(channel, method.build(), CallOptions.DEFAULT, "default");
  } finally {
    channel.shutdownNow();
  }
}

/** Both messages start with a short string: the namespace, and the server's name. */
static class FirstField implements MethodDescriptor.Marshaller<String> {
  public InputStream stream(String value) {
    return new ByteArrayInputStream(("\n" + (char) value.length() + value).getBytes());
  }

  public String parse(InputStream stream) {
    try {
      var message = stream.readAllBytes();
      return new String(message, 2, message[1]);
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }
}
