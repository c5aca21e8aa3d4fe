using System.CommandLine;
using Federation.Cli;
using Federation.Standalone.Run;
using Federation.Standalone.Up;

HttpClient.DefaultProxy = new ProxyExceptLoopback(HttpClient.DefaultProxy);
RunCommand.OwnsProcess = true;
ParseResult parsed;
try
{
    parsed = UpCommand.Parse(ResponseFiles.Expand(args, UpCommand.Parse));
}
catch (InvalidDataException e)
{
    await Console.Error.WriteLineAsync($"fed: {e.Message}").ConfigureAwait(false);
    return UpCommand.UsageError;
}

// The command handles the signals itself: what runs is closed in order, which takes as long as it takes.
var code = await parsed.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null }).ConfigureAwait(false);
return parsed.Errors.Count > 0 ? UpCommand.UsageError : code;
