using System.Globalization;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Records;

namespace Federation.Bridge.Rpc;

/// <summary>Problems as gRPC reports them.</summary>
internal static class GrpcErrors
{
    private const string ReasonTrailer = "error-reason";

    /// <summary>Many clients accept only 8 KB of trailers.</summary>
    private const int MaxMessageChars = 1000;

    public static RpcException Of(Problem problem)
    {
        var trailers = new Metadata { { ReasonTrailer, problem.Kind.Reason } };
        if (problem.IsRetriable)
        {
            // gRPC's own retries wait for this time.
            trailers.Add("grpc-retry-pushback-ms", Math.Ceiling(problem.RetryAfter.TotalMilliseconds).ToString(CultureInfo.InvariantCulture));
        }

        if (problem.MayBeWritten)
        {
            trailers.Add("may-be-written", "true");
        }

        if (problem.Cursor is { } cursor)
        {
            trailers.Add("cursor", cursor);
        }

        return new(new Status(problem.Kind.Grpc, MessageOf(problem)), trailers);
    }

    /// <summary>Null for no problem.</summary>
    public static Error? ErrorOf(Problem? problem) =>
        problem is null ? null : new() { Reason = problem.Kind.Reason, Message = problem.Message, Retriable = problem.IsRetriable, MayBeWritten = problem.MayBeWritten };

    /// <summary>Ends a call before it has reached its method. An answer without messages has its status in the headers.</summary>
    public static void Refuse(HttpResponse response, Problem problem)
    {
        response.ContentType = "application/grpc";
        response.Headers["grpc-status"] = ((int)problem.Kind.Grpc).ToString(CultureInfo.InvariantCulture);
        response.Headers["grpc-message"] = Uri.EscapeDataString(MessageOf(problem));
        response.Headers[ReasonTrailer] = problem.Kind.Reason;
    }

    private static string MessageOf(Problem problem) =>
        problem.Message.Length <= MaxMessageChars ? problem.Message : $"{problem.Message[..(MaxMessageChars / 2)]} … {problem.Message[^(MaxMessageChars / 2)..]}";
}
