using System.Collections.Immutable;
using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>A command that the ledger has carried out. If it is sent again, because its reply was lost, the ledger only repeats the reply.</summary>
/// <param name="Id">The <see cref="FederationCommand.CommandId"/>.</param>
/// <param name="Topic">The reply's topic, by its name on the clusters; null for none.</param>
public sealed record CompletedCommand(Guid Id, string? Topic)
{
    /// <summary>How many commands the ledger remembers. A node sends a command again within seconds.</summary>
    public const int MaxRemembered = 1000;

    /// <summary>The reply to the command when it is sent again.</summary>
    public FederationReply Repeat(FederationImage image) =>
        Topic is null ? new(FederationError.None)
        : (image.Topics.GetValueOrDefault(Topic) ?? image.Leaving.GetValueOrDefault(Topic)) is { } topic ? new(FederationError.None, Topic: topic)
        : FederationReply.Refused(FederationError.NotFound, $"topic {QualifiedName.Parse(Topic).Name} is deleted");

    /// <summary>Adds a command, and forgets the oldest one if there are too many.</summary>
    public static ImmutableArray<CompletedCommand> Add(ImmutableArray<CompletedCommand> commands, CompletedCommand added) =>
        [.. commands.AsSpan()[Math.Max(0, commands.Length + 1 - MaxRemembered)..], added];
}
