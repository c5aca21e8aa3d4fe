using System.ComponentModel;
using System.Diagnostics;
using Loadtests.Scenarios;

namespace Loadtests.Bench;

/// <summary>A program that runs to its end. Dispose kills it, with the processes that it has started.</summary>
internal sealed class Command : IAsyncDisposable
{
    private readonly string _name;
    private readonly Process _process;

    /// <summary>Starts it. Throws <see cref="LoadException"/> if that fails.</summary>
    /// <param name="name">For messages.</param>
    public Command(string name, ProcessStartInfo start)
    {
        (start.RedirectStandardOutput, start.RedirectStandardError) = (true, true);
        _name = name;
        try
        {
            _process = Process.Start(start)!;
        }
        catch (Win32Exception e)
        {
            throw new LoadException($"{name} cannot be started: {e.Message}", e);
        }
    }

    /// <summary>Returns its standard output. Throws <see cref="LoadException"/> with what it printed if it fails, and if it takes too long.</summary>
    public async Task<string> EndAsync(TimeSpan limit)
    {
        var output = _process.StandardOutput.ReadToEndAsync();
        var errors = _process.StandardError.ReadToEndAsync();
        try
        {
            await Task.WhenAll(_process.WaitForExitAsync(), output, errors).WaitAsync(limit).ConfigureAwait(false);
        }
        catch (TimeoutException e)
        {
            _process.Kill(entireProcessTree: true);
            throw new LoadException($"{_name} did not end within {limit.TotalSeconds:0} s", e);
        }

        var text = await output.ConfigureAwait(false);
        return _process.ExitCode == 0 ? text : throw new LoadException($"{_name} ended with {_process.ExitCode}: {await errors.ConfigureAwait(false)}{text}");
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill(entireProcessTree: true);
        await _process.WaitForExitAsync().ConfigureAwait(false);
        _process.Dispose();
    }
}
