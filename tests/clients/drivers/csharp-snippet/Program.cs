// Arguments: URL, token, match ID, request and timeout in seconds. Prints the response or the reason.
var allocator = new Allocator(new HttpClient(new SocketsHttpHandler { UseProxy = false }), new Uri(args[0]), args[1]);
try
{
    Console.Write(await allocator.AllocateAsync(args[2], args[3], TimeSpan.FromSeconds(int.Parse(args[4]))));
}
catch (AllocatorException failure)
{
    Console.Write(failure.Reason);
}
