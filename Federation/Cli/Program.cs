using Federation.Cli;

HttpClient.DefaultProxy = new ProxyExceptLoopback(HttpClient.DefaultProxy);
Console.SetOut(new EscapingWriter(Console.Out));
Console.SetError(new EscapingWriter(Console.Error));
return await CommandTree.RunAsync(args).ConfigureAwait(false);
