namespace Broker.Node;

/// <summary>The broker cannot start, for example because a port is in use or a setting is invalid. The message is readable.</summary>
public sealed class BrokerStartException(string message, Exception? cause = null) : Exception(message, cause);
