namespace Federation.Core.Consumers;

/// <summary>A group's members in one region read a topic. Names are the cluster's. It is sent to other regions as JSON.</summary>
/// <param name="Duration">For how long all samples have shown that.</param>
/// <param name="HasClassicMembers">Whether a member uses the classic protocol, in which it chooses its own session timeout.</param>
public sealed record GroupReading(string Group, string Topic, TimeSpan Duration, bool HasClassicMembers);
