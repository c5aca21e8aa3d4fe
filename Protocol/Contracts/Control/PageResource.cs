namespace Protocol.Contracts.Control;

/// <summary>Which part of a list an answer has. Only requests with the parameter `limit` get it.</summary>
/// <param name="Offset">How many items come before the first one of the answer.</param>
/// <param name="Total">How many items match the request's filters.</param>
public sealed record PageResource(int Offset, int Total);
