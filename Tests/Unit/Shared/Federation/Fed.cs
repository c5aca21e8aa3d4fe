using System.CommandLine;
using Federation.Cli;
using Microsoft.AspNetCore.Http;
using Tests.Unit.HttpDoor;

namespace Tests.Unit.Cli;

/// <summary>Runs `fed`.</summary>
internal static class Fed
{
    /// <summary>Runs a command line in this process.</summary>
    public static async Task<FedRun> RunAsync(params string[] args)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var errors = new StringWriter { NewLine = "\n" };
        var code = await CommandTree.RunAsync(args, new InvocationConfiguration { Output = output, Error = errors });
        return new(code, output.ToString(), errors.ToString());
    }

    /// <summary>Runs the program, with its output in pipes and with an environment variable.</summary>
    public static async Task<FedRun> RunProgramAsync(string variable, string value, params string[] args)
    {
        string[] command = [Path.Combine(AppContext.BaseDirectory, "Federation.Cli.dll"), .. args];
        return await Programs.RunAsync(new("dotnet", command) { Environment = { [variable] = value } });
    }

    /// <summary>A server that answers all requests with the same status and text.</summary>
    public static async Task<FakeService> ServerAsync(int status, string type, string text)
    {
        var server = await FakeService.StartAsync("control");
        server.Handler = http =>
        {
            (http.Response.StatusCode, http.Response.ContentType) = (status, type);
            return http.Response.WriteAsync(text);
        };
        return server;
    }
}

/// <summary>How a run of `fed` ended, and what it printed.</summary>
internal sealed record FedRun(int Code, string Output, string Errors);
