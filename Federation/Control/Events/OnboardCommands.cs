using System.Net;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Unicode;
using Federation.Control.Http;
using Federation.Control.Ledger;
using Federation.Control.Onboarding;
using Federation.Core.Homes;
using Hosting;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Control;

namespace Federation.Control.Events;

/// <summary>Carries out the commands to onboard a tenant that arrive as messages, and writes each to the audit log. Thread-safe.</summary>
/// <param name="begin">See <see cref="TenantOnboarder.BeginAsync"/>.</param>
/// <param name="senders">The users whose commands are accepted; null for all.</param>
internal sealed class OnboardCommands(
    IControlLedger ledger, Func<FederationCommand.StartOnboarding, CancellationToken, Task<FederationReply>> begin, IReadOnlyList<string>? senders, Clock clock, ILogger audit)
{
    public const int MaxCommandBytes = 256 * 1024;
    public const int MaxIdChars = 200;

    /// <summary>The status of a command that has changed nothing.</summary>
    public const string Refused = "refused";

    /// <summary>Returns why the last attempt to set up a tenant has failed; null if it has not, or if this process does not know.</summary>
    public Func<string, string?> ProblemOf { get; init; } = static _ => null;

    /// <summary>Stores an entry of the audit log. Only that of an accepted command has a tenant.</summary>
    public Action<AuditEntry> Store { get; init; } = static _ => { };

    /// <summary>Returns the answer to any message. Throws <see cref="IOException"/> if the ledger cannot be changed now: then call it again.</summary>
    /// <param name="sender">The user who has sent the message, as the message broker has verified it; null if the message names none.</param>
    public async Task<CommandAnswer> HandleAsync(byte[] body, string? sender, CancellationToken cancel)
    {
        body = Kernel.Utf8Text.WithoutMark(body.AsSpan()).ToArray();
        var (id, tenant) = NamesIn(body);
        var (status, error, message) = senders is not null && (sender is null || !senders.Contains(sender))
            ? (Refused, "forbidden", sender is null ? "set the message's property user_id to your RabbitMQ user" : $"the user {sender} is not in the setting events.senders")
            : await CarryOutAsync(body, cancel).ConfigureAwait(false);
        audit.LogInformation(
            "{At:u} RabbitMQ user {Sender}: onboard id={Id} tenant={Tenant} answered {Status}", clock.Provider.GetUtcNow(), Quote(sender), Quote(id), Quote(tenant), error ?? status);
        var code = error switch { null => HttpStatusCode.Accepted, "forbidden" => HttpStatusCode.Forbidden, "conflict" => HttpStatusCode.Conflict, _ => HttpStatusCode.BadRequest };
        Store(new(default, "", $"rabbitmq:{sender}", error is null ? tenant : null, "AMQP", "onboard", $"id={Quote(id)} name={Quote(tenant)}", (int)code));
        return new(id, tenant, status, error, message);
    }

    private static string Quote(string? text) => text is null ? "none" : $"\"{JsonEncodedText.Encode(text)}\"";

    /// <summary>The command's id and its tenant's name, also if the rest of it is invalid.</summary>
    private static (string? Id, string? Tenant) NamesIn(byte[] body)
    {
        static JsonElement Member(JsonElement of, string name) => of.ValueKind == JsonValueKind.Object
            ? of.EnumerateObject().LastOrDefault(member => member.Name.Equals(name, StringComparison.OrdinalIgnoreCase)).Value : default;
        static string? Text(JsonElement value) => value.ValueKind == JsonValueKind.String && value.GetString() is { Length: <= MaxIdChars } text ? text : null;

        try
        {
            var root = body.Length <= MaxCommandBytes ? JsonElement.Parse(body) : default;
            return (Text(Member(root, "id")), Text(Member(Member(root, "tenant"), "name")));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // InvalidOperationException: a text is not UTF-8.
            return default;
        }
    }

    private async Task<(string Status, string? Error, string? Message)> CarryOutAsync(byte[] body, CancellationToken cancel)
    {
        var (start, why) = Read(body);
        if (start is null)
        {
            return (Refused, "invalid", why);
        }

        var reply = await begin(start, cancel).ConfigureAwait(false);
        return reply.Error != FederationError.None ? (Refused, reply.Error == FederationError.Conflict ? "conflict" : "invalid", reply.Message)
            : ledger.Image.Onboardings.GetValueOrDefault(start.Tenant) is { } onboarding && onboarding.Request == start.Request
                ? (onboarding.IsComplete ? "ready" : "accepted", null, ProblemOf(start.Tenant))
            : (Refused, "conflict", $"this command has created tenant {start.Tenant}, which was deleted since; to create it again, send the command with another id");
    }

    private (FederationCommand.StartOnboarding? Start, string? Why) Read(byte[] body)
    {
        if (body.Length > MaxCommandBytes)
        {
            return (null, $"a command has at most {MaxCommandBytes} bytes");
        }

        if (!Utf8.IsValid(body))
        {
            return (null, "a command is JSON in UTF-8");
        }

        try
        {
            if (JsonSerializer.Deserialize(body, EventJson.Default.OnboardCommand) is not { Id.Length: > 0 and <= MaxIdChars, Tenant: { } tenant } command)
            {
                return (null, $"a command needs an `id` of 1 to {MaxIdChars} characters and a `tenant`, as " + """{"id": "order-17", "tenant": {"name": "acme"}}""");
            }

            // Any region may receive the command, so none is preferred as the home of topics.
            var (start, why) = OnboardingEndpoints.Read(tenant, here: "", [.. ledger.Image.Regions.Keys]);
            if (start is null)
            {
                return (null, why);
            }

            // If the ledger's rules throw for a command, this finds it. The leader would only fail, like one that is unreachable.
            FederationLedger.Preview(ledger.Image, start, clock.Now);
            var request = new Guid(SHA256.HashData(JsonSerializer.SerializeToUtf8Bytes(command, EventJson.Default.OnboardCommand)).AsSpan(0, 16));
            return (start with { Request = request, CommandId = request }, null);
        }
        catch (JsonException e)
        {
            return (null, $"the command is not what is expected: {JsonMistakes.Describe(e)}");
        }
        catch (Exception e)
        {
            // Without an answer, the message would be delivered again and again, and block all others.
            audit.LogError(e, "a command cannot be checked");
            return (null, "the command cannot be checked; the log of the control node has the reason");
        }
    }
}
