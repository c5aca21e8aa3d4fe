using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Tests.Harness;

/// <summary>A RabbitMQ server for tests, on loopback and without plugins. Its data survives a kill. Skips the test if Debian's `rabbitmq-server` is not installed.</summary>
internal sealed class RabbitMqServer : IAsyncDisposable
{
    public const string User = "portal";

    // The script on PATH changes to another user, and uses the machine's folders.
    private const string Program = "/usr/lib/rabbitmq/bin/rabbitmq-server";
    private const string Version4Folder = "/var/tmp/federation-rabbitmq-4";

    // One scheduler of each kind, which sleeps when it has no work.
    private const string ErlangFlags = "+S 1:1 +SDcpu 1:1 +SDio 2 +sbwt none +sbwtdcpu none +sbwtdio none -noinput -start_epmd false -kernel inet_dist_use_interface {127,0,0,1}";
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan EndTimeout = TimeSpan.FromMinutes(1);
    private readonly string _folder;
    private readonly string _program;
    private readonly (int Plain, int Tls, int Names, int Nodes) _ports = (Ports.Free(), Ports.Free(), Ports.Free(), Ports.Free());
    private readonly StringBuilder _output = new();
    private readonly Process _names;
    private Process? _server;

    /// <summary>Does not start the server yet.</summary>
    /// <param name="certificates">A folder with certificate.pem and key.pem for 127.0.0.1; null for a server without TLS.</param>
    /// <param name="isVersion4">Runs conda-forge's RabbitMQ 4, which .ci/prepare installs, instead of Debian's.</param>
    public RabbitMqServer(string? certificates = null, bool isVersion4 = false)
    {
        _program = isVersion4 ? $"{Version4Folder}/lib/rabbitmq/sbin/rabbitmq-server" : Program;
        RealParts.Need(File.Exists(_program), isVersion4 ? "RabbitMQ 4" : "rabbitmq-server");
        var epmd = RealParts.Program("epmd");
        _folder = Directory.CreateTempSubdirectory("fed-rabbitmq-").FullName;
        File.WriteAllText(Path.Combine(_folder, "plugins"), "[].");
        File.WriteAllText(Path.Combine(_folder, "env.conf"), "");
        var tls = certificates is null ? "" : $$"""
            {ssl_listeners, [{"127.0.0.1", {{_ports.Tls}} }]},
            {ssl_options, [{certfile, "{{certificates}}/certificate.pem"}, {keyfile, "{{certificates}}/key.pem"}, {verify, verify_none}]},
            """;
        File.WriteAllText(Path.Combine(_folder, "rabbitmq.config"), $$"""
            [{rabbit, [
              {tcp_listeners, [{"127.0.0.1", {{_ports.Plain}} }]},
              {{tls}}
              {default_user, <<"{{User}}">>},
              {default_pass, <<"se/cret">>}
            ]}].
            """);

        // Erlang would start this name server as a daemon, which stays.
        _names = Start(epmd, "-address", "127.0.0.1", "-port", $"{_ports.Names}");
    }

    public string Url => $"amqp://{User}:se%2Fcret@127.0.0.1:{_ports.Plain}";

    public string TlsUrl => $"amqps://{User}:se%2Fcret@127.0.0.1:{_ports.Tls}";

    /// <summary>Returns when the server accepts connections.</summary>
    public async Task StartAsync()
    {
        _server = Start(_program);
        for (var waited = Stopwatch.StartNew(); !await AcceptsAsync(); await Task.Delay(100))
        {
            if (_server.HasExited || waited.Elapsed > StartTimeout)
            {
                lock (_output)
                {
                    throw new InvalidOperationException($"RabbitMQ has not started:\n{_output}");
                }
            }
        }
    }

    /// <summary>kill -9. Does nothing if the server does not run.</summary>
    public async Task KillAsync()
    {
        if (_server is { } server)
        {
            _server = null;
            await EndAsync(server);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        await EndAsync(_names);
        Directory.Delete(_folder, recursive: true);
    }

    private static async Task EndAsync(Process process)
    {
        process.Kill(entireProcessTree: true);

        // This also waits for the end of its output, which a process that it has left behind could keep open.
        await process.WaitForExitAsync().WaitAsync(EndTimeout);
        process.Dispose();
    }

    private async Task<bool> AcceptsAsync()
    {
        using var client = new TcpClient();
        try
        {
            await client.ConnectAsync(IPAddress.Loopback, _ports.Plain);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private Process Start(string program, params string[] arguments)
    {
        var process = Process.Start(new ProcessStartInfo(program, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = _folder,
            Environment =
            {
                ["HOME"] = _folder,
                ["PATH"] = (_program == Program ? "" : $"{Version4Folder}/bin:") + Environment.GetEnvironmentVariable("PATH"),
                ["ERL_FLAGS"] = ErlangFlags,
                ["ERL_EPMD_ADDRESS"] = "127.0.0.1",
                ["ERL_EPMD_PORT"] = $"{_ports.Names}",
                ["RABBITMQ_DIST_PORT"] = $"{_ports.Nodes}",
                ["RABBITMQ_NODENAME"] = "test@localhost",
                ["RABBITMQ_CONF_ENV_FILE"] = Path.Combine(_folder, "env.conf"),
                ["RABBITMQ_CONFIG_FILE"] = Path.Combine(_folder, "rabbitmq.config"),
                ["RABBITMQ_CONFIG_FILES"] = Path.Combine(_folder, "conf.d"),
                ["RABBITMQ_ADVANCED_CONFIG_FILE"] = Path.Combine(_folder, "advanced.config"),
                ["RABBITMQ_ENABLED_PLUGINS_FILE"] = Path.Combine(_folder, "plugins"),
                ["RABBITMQ_MNESIA_BASE"] = Path.Combine(_folder, "data"),
                ["RABBITMQ_LOG_BASE"] = _folder,
                ["RABBITMQ_LOGS"] = "-",

                // With this, the script becomes the server's process.
                ["RABBITMQ_ALLOW_INPUT"] = "1",
            },
        })!;
        process.OutputDataReceived += Note;
        process.ErrorDataReceived += Note;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }

    private void Note(object sender, DataReceivedEventArgs line)
    {
        lock (_output)
        {
            _output.AppendLine(line.Data);
        }
    }
}
