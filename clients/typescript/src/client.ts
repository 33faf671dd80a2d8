import { checkEach, checkIfOptions, checkOptions } from "./checks.ts";
import type { Value } from "./json.ts";
import * as keys from "./keys.ts";
import * as locks from "./locks.ts";
import * as rules from "./options.ts";
import * as queues from "./queues.ts";
import * as ranges from "./ranges.ts";
import * as schedules from "./schedules.ts";
import { type ClientOptions, Session } from "./session.ts";
import * as streams from "./streams.ts";
import * as topics from "./topics.ts";
import { inCurrentSpan, traceCall } from "./tracing.ts";
import * as transactions from "./transactions.ts";
import * as watches from "./watches.ts";
import * as workers from "./workers.ts";

/** Editors show the comment of each operation for the method that implements it. */
type Operations =
  & typeof keys
  & typeof locks
  & typeof queues
  & typeof ranges
  & typeof schedules
  & typeof streams
  & typeof topics
  & typeof transactions
  & typeof watches
  & typeof workers;

/** A client of one cluster. All durations are seconds. */
export class Client implements Pick<Operations, keyof Operations & keyof Client> {
  /** @internal Not part of the stable interface. */
  readonly session: Session;

  /** `gateways` is one URL or several, in the order of preference. */
  constructor(gateways: string | readonly string[], options: ClientOptions = {}) {
    checkOptions("Client", options, rules.client);
    this.session = Session.open(gateways, options);
  }

  /** Returns unfinished jobs to their queues, stops renewing locks, and aborts all requests. An aborted write is also an OutcomeUnknown. */
  close(): Promise<void> {
    return this.session.close();
  }

  async get<T = Value>(...args: Parameters<typeof keys.get<T>>): ReturnType<typeof keys.get<T>> {
    checkOptions("get", args[1], rules.get);
    return await traceCall(this, "get", keys.get<T>, args);
  }

  async put(...args: Parameters<typeof keys.put>): ReturnType<typeof keys.put> {
    checkOptions("put", args[2], rules.put);
    return await traceCall(this, "put", keys.put, args);
  }

  async delete(...args: Parameters<typeof keys.deleteKey>): ReturnType<typeof keys.deleteKey> {
    checkOptions("delete", args[1], rules.deleteKey);
    return await traceCall(this, "delete", keys.deleteKey, args);
  }

  async compareAndSet(...args: Parameters<typeof keys.compareAndSet>): ReturnType<typeof keys.compareAndSet> {
    checkOptions("compareAndSet", args[3], rules.keyedExpiring);
    return await traceCall(this, "compareAndSet", keys.compareAndSet, args);
  }

  async update<T = Value>(...args: Parameters<typeof keys.update<T>>): ReturnType<typeof keys.update<T>> {
    checkOptions("update", args[2], rules.update);
    return await traceCall(this, "update", keys.update<T>, args);
  }

  async increment(...args: Parameters<typeof keys.increment>): ReturnType<typeof keys.increment> {
    checkOptions("increment", args[2], rules.keyedExpiring);
    if (args[1] !== undefined) rules.amount("by", args[1]);
    return await traceCall(this, "increment", keys.increment, args);
  }

  async touch(...args: Parameters<typeof keys.touch>): ReturnType<typeof keys.touch> {
    checkIfOptions("touch", args[2], rules.timed);
    return await traceCall(this, "touch", keys.touch, args);
  }

  async deletePrefix(...args: Parameters<typeof keys.deletePrefix>): ReturnType<typeof keys.deletePrefix> {
    checkIfOptions("deletePrefix", args[1], rules.timed);
    return await traceCall(this, "deletePrefix", keys.deletePrefix, args);
  }

  scan<T = Value>(...args: Parameters<typeof keys.scan<T>>): ReturnType<typeof keys.scan<T>> {
    checkIfOptions("scan", args[1], rules.timed);
    return (keys.scan<T>).apply(inCurrentSpan(this), args);
  }

  async getMany<T = Value>(...args: Parameters<typeof keys.getMany<T>>): ReturnType<typeof keys.getMany<T>> {
    checkIfOptions("getMany", args[1], rules.timed);
    return await traceCall(this, "getMany", keys.getMany<T>, args);
  }

  async writeMany(...args: Parameters<typeof keys.writeMany>): ReturnType<typeof keys.writeMany> {
    checkOptions("writeMany", args[1], rules.keyed);
    args[0] = checkEach("writes", args[0], rules.ofWrite);
    return await traceCall(this, "writeMany", keys.writeMany, args);
  }

  watch<T = Value>(...args: Parameters<typeof watches.watch<T>>): ReturnType<typeof watches.watch<T>> {
    checkOptions("watch", args[1], rules.abortable);
    return (watches.watch<T>).apply(inCurrentSpan(this), args);
  }

  watchKey<T = Value>(...args: Parameters<typeof watches.watchKey<T>>): ReturnType<typeof watches.watchKey<T>> {
    checkOptions("watchKey", args[1], rules.abortable);
    return (watches.watchKey<T>).apply(inCurrentSpan(this), args);
  }

  snapshots<T = Value>(...args: Parameters<typeof watches.snapshots<T>>): ReturnType<typeof watches.snapshots<T>> {
    checkOptions("snapshots", args[1], rules.abortable);
    return (watches.snapshots<T>).apply(inCurrentSpan(this), args);
  }

  async transact(...args: Parameters<typeof transactions.transact>): ReturnType<typeof transactions.transact> {
    checkIfOptions("transact", (args as unknown[])[1], {});
    return await traceCall(this, "transact", transactions.transact, args);
  }

  async transactWith(...args: Parameters<typeof transactions.transactWith>): ReturnType<typeof transactions.transactWith> {
    checkIfOptions("transactWith", args[2], rules.transactWith);
    return await traceCall(this, "transactWith", transactions.transactWith, args);
  }

  async lock<T>(...args: Parameters<typeof locks.lock<T>>): ReturnType<typeof locks.lock<T>> {
    checkOptions("lock", args[2], rules.lock);
    return await (locks.lock<T>).apply(inCurrentSpan(this), args);
  }

  async lockOwner(...args: Parameters<typeof locks.lockOwner>): ReturnType<typeof locks.lockOwner> {
    checkIfOptions("lockOwner", args[1], rules.timed);
    return await traceCall(this, "lockOwner", locks.lockOwner, args);
  }

  watchLock(...args: Parameters<typeof locks.watchLock>): ReturnType<typeof locks.watchLock> {
    checkOptions("watchLock", args[1], rules.abortable);
    return locks.watchLock.apply(inCurrentSpan(this), args);
  }

  async createTopic(...args: Parameters<typeof topics.createTopic>): ReturnType<typeof topics.createTopic> {
    checkOptions("createTopic", args[1], rules.createTopic);
    return await traceCall(this, "createTopic", topics.createTopic, args);
  }

  async describeTopic(...args: Parameters<typeof topics.describeTopic>): ReturnType<typeof topics.describeTopic> {
    checkIfOptions("describeTopic", args[1], rules.timed);
    return await traceCall(this, "describeTopic", topics.describeTopic, args);
  }

  async deleteTopic(...args: Parameters<typeof topics.deleteTopic>): ReturnType<typeof topics.deleteTopic> {
    checkIfOptions("deleteTopic", args[1], rules.timed);
    return await traceCall(this, "deleteTopic", topics.deleteTopic, args);
  }

  async publish(...args: Parameters<typeof topics.publish>): ReturnType<typeof topics.publish> {
    checkOptions("publish", args[2], rules.publish);
    return await traceCall(this, "publish", topics.publish, args);
  }

  async publishMany(...args: Parameters<typeof topics.publishMany>): ReturnType<typeof topics.publishMany> {
    checkOptions("publishMany", args[2], rules.keyed);
    args[1] = checkEach("records", args[1], () => rules.record);
    return await traceCall(this, "publishMany", topics.publishMany, args);
  }

  async read<T = Value>(...args: Parameters<typeof topics.read<T>>): ReturnType<typeof topics.read<T>> {
    checkOptions("read", args[2], rules.read);
    return await traceCall(this, "read", topics.read<T>, args);
  }

  readRange<T = Value>(...args: Parameters<typeof ranges.readRange<T>>): ReturnType<typeof ranges.readRange<T>> {
    checkOptions("readRange", args[1], rules.readRange);
    return (ranges.readRange<T>).apply(inCurrentSpan(this), args);
  }

  follow<T = Value>(...args: Parameters<typeof topics.follow<T>>): ReturnType<typeof topics.follow<T>> {
    checkOptions("follow", args[1], rules.follow);
    return (topics.follow<T>).apply(inCurrentSpan(this), args);
  }

  async streamTicket(...args: Parameters<typeof streams.streamTicket>): ReturnType<typeof streams.streamTicket> {
    checkOptions("streamTicket", args[1], rules.streamTicket);
    return await traceCall(this, "streamTicket", streams.streamTicket, args);
  }

  async publishLater(...args: Parameters<typeof schedules.publishLater>): ReturnType<typeof schedules.publishLater> {
    checkOptions("publishLater", args[2], rules.publishLater);
    return await traceCall(this, "publishLater", schedules.publishLater, args);
  }

  async publishManyLater(...args: Parameters<typeof schedules.publishManyLater>): ReturnType<typeof schedules.publishManyLater> {
    checkOptions("publishManyLater", args[2], rules.keyed);
    args[1] = checkEach("records", args[1], () => rules.delayedRecord);
    return await traceCall(this, "publishManyLater", schedules.publishManyLater, args);
  }

  scheduled<T = Value>(...args: Parameters<typeof schedules.scheduled<T>>): ReturnType<typeof schedules.scheduled<T>> {
    checkIfOptions("scheduled", args[1], rules.timed);
    return (schedules.scheduled<T>).apply(inCurrentSpan(this), args);
  }

  async cancelScheduled(...args: Parameters<typeof schedules.cancelScheduled>): ReturnType<typeof schedules.cancelScheduled> {
    checkIfOptions("cancelScheduled", args[2], rules.timed);
    return await traceCall(this, "cancelScheduled", schedules.cancelScheduled, args);
  }

  async putSchedule(...args: Parameters<typeof schedules.putSchedule>): ReturnType<typeof schedules.putSchedule> {
    checkOptions("putSchedule", args[3], rules.putSchedule);
    return await traceCall(this, "putSchedule", schedules.putSchedule, args);
  }

  async describeSchedule(...args: Parameters<typeof schedules.describeSchedule>): ReturnType<typeof schedules.describeSchedule> {
    checkIfOptions("describeSchedule", args[1], rules.timed);
    return await traceCall(this, "describeSchedule", schedules.describeSchedule, args);
  }

  async deleteSchedule(...args: Parameters<typeof schedules.deleteSchedule>): ReturnType<typeof schedules.deleteSchedule> {
    checkIfOptions("deleteSchedule", args[1], rules.timed);
    return await traceCall(this, "deleteSchedule", schedules.deleteSchedule, args);
  }

  schedules(...args: Parameters<typeof schedules.schedules>): ReturnType<typeof schedules.schedules> {
    checkIfOptions("schedules", args[0], rules.timed);
    return schedules.schedules.apply(inCurrentSpan(this), args);
  }

  async createQueue(...args: Parameters<typeof queues.createQueue>): ReturnType<typeof queues.createQueue> {
    checkOptions("createQueue", args[2], rules.createQueue);
    return await traceCall(this, "createQueue", queues.createQueue, args);
  }

  async alterQueue(...args: Parameters<typeof queues.alterQueue>): ReturnType<typeof queues.alterQueue> {
    checkOptions("alterQueue", args[1], rules.alterQueue);
    return await traceCall(this, "alterQueue", queues.alterQueue, args);
  }

  async describeQueue(...args: Parameters<typeof queues.describeQueue>): ReturnType<typeof queues.describeQueue> {
    checkOptions("describeQueue", args[1], rules.describeQueue);
    return await traceCall(this, "describeQueue", queues.describeQueue, args);
  }

  async deleteQueue(...args: Parameters<typeof queues.deleteQueue>): ReturnType<typeof queues.deleteQueue> {
    checkIfOptions("deleteQueue", args[1], rules.timed);
    return await traceCall(this, "deleteQueue", queues.deleteQueue, args);
  }

  async purgeQueue(...args: Parameters<typeof queues.purgeQueue>): ReturnType<typeof queues.purgeQueue> {
    checkIfOptions("purgeQueue", args[1], rules.timed);
    return await traceCall(this, "purgeQueue", queues.purgeQueue, args);
  }

  async seekQueue(...args: Parameters<typeof queues.seekQueue>): ReturnType<typeof queues.seekQueue> {
    checkOptions("seekQueue", args[2], rules.seekQueue);
    return await traceCall(this, "seekQueue", queues.seekQueue, args);
  }

  peek<T = Value>(...args: Parameters<typeof queues.peek<T>>): ReturnType<typeof queues.peek<T>> {
    checkIfOptions("peek", args[2], rules.timed);
    return (queues.peek<T>).apply(inCurrentSpan(this), args);
  }

  async redrive(...args: Parameters<typeof queues.redrive>): ReturnType<typeof queues.redrive> {
    checkIfOptions("redrive", args[2], rules.timed);
    return await traceCall(this, "redrive", queues.redrive, args);
  }

  async discard(...args: Parameters<typeof queues.discard>): ReturnType<typeof queues.discard> {
    checkIfOptions("discard", args[2], rules.timed);
    return await traceCall(this, "discard", queues.discard, args);
  }

  async receive<T = Value>(...args: Parameters<typeof queues.receive<T>>): ReturnType<typeof queues.receive<T>> {
    checkOptions("receive", args[1], rules.receive);
    return await traceCall(this, "receive", queues.receive<T>, args);
  }

  async ack(...args: Parameters<typeof queues.ack>): ReturnType<typeof queues.ack> {
    checkIfOptions("ack", args[2], rules.timed);
    return await traceCall(this, "ack", queues.ack, args);
  }

  async nack(...args: Parameters<typeof queues.nack>): ReturnType<typeof queues.nack> {
    checkOptions("nack", args[2], rules.nack);
    return await traceCall(this, "nack", queues.nack, args);
  }

  async extend(...args: Parameters<typeof queues.extend>): ReturnType<typeof queues.extend> {
    checkOptions("extend", args[2], rules.extend);
    return await traceCall(this, "extend", queues.extend, args);
  }

  async release(...args: Parameters<typeof queues.release>): ReturnType<typeof queues.release> {
    checkIfOptions("release", args[2], rules.timed);
    return await traceCall(this, "release", queues.release, args);
  }

  async reject(...args: Parameters<typeof queues.reject>): ReturnType<typeof queues.reject> {
    checkIfOptions("reject", args[3], rules.timed);
    return await traceCall(this, "reject", queues.reject, args);
  }

  async work<T = Value>(...args: Parameters<typeof workers.work<T>>): ReturnType<typeof workers.work<T>> {
    checkOptions("work", args[2], rules.work);
    return await (workers.work<T>).apply(this, args);
  }

  consume<T = Value>(...args: Parameters<typeof workers.consume<T>>): ReturnType<typeof workers.consume<T>> {
    checkOptions("consume", args[1], rules.consume);
    return (workers.consume<T>).apply(this, args);
  }
}
